# The checks that take too long for each change, and those whose result can change without a commit.
name: weekly
on:
  schedule:
    - cron: "20 3 * * 6"
  workflow_dispatch:
permissions:
  contents: read
# A course's private copy needs its minutes for grading.
jobs:
  slow_checks:
    if: github.event.repository.visibility == 'public' || vars.RUN_CHECKS == 'true'
    runs-on: ubuntu-latest
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      # The emulator needs Debian and root. The job `aarch64` has a real processor instead.
      - id: list
        run: echo "names=$(make slow_checks WITHOUT=check_aarch64 | jq -cR 'split(" ")')" >> "$GITHUB_OUTPUT"
  # GitHub ends a job after six hours, so each check of `make check_release` has its own.
  release:
    needs: slow_checks
    strategy:
      fail-fast: false
      matrix:
        # The simulation depends on the code that the compiler generates, so try the next compiler too.
        rust: [stable, beta]
        check: ${{ fromJSON(needs.slow_checks.outputs.names) }}
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with:
          # Some checks use earlier commits.
          fetch-depth: 0
      - run: rustup toolchain install ${{ matrix.rust }} --component rust-src && rustup default ${{ matrix.rust }}
      # The grader's sandbox needs user namespaces, which Ubuntu restricts.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: sudo apt-get update
      - run: sudo apt-get install -y binutils-mingw-w64-x86-64 gdb python3-venv
      # The store gives the answers of Redis 7.0, and Ubuntu's own package may be newer.
      - uses: mamba-org/setup-micromamba@v3
      - run: |
          micromamba create --yes --prefix "$RUNNER_TEMP/redis" --channel conda-forge redis-server=7.0
          echo "$RUNNER_TEMP/redis/bin" >> "$GITHUB_PATH"
      - if: matrix.check == 'audit'
        run: cargo install --locked cargo-audit
      - if: matrix.check == 'check_publish'
        run: cargo install --locked cargo-binstall
      - if: matrix.check == 'fuzz_store'
        run: cargo install --locked cargo-fuzz
      - if: matrix.check == 'site' || matrix.check == 'check_docs'
        run: cargo install --locked mdbook@0.5.2
      - run: make "$CHECK"
        env:
          CHECK: ${{ matrix.check }}
  # The gate has a fixed compiler. This shows what the newest one warns of.
  newest_rust:
    if: github.event.repository.visibility == 'public' || vars.RUN_CHECKS == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - run: rustup update stable && rustup default stable
      # `make check_handout` tries the lints that students will get next.
      - run: rustup toolchain install nightly --profile minimal
      - uses: mamba-org/setup-micromamba@v3
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run
  aarch64:
    if: github.event.repository.visibility == 'public' || vars.RUN_CHECKS == 'true'
    runs-on: ubuntu-24.04-arm
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable && rustup default stable
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: sudo apt-get update && sudo apt-get install -y gdb
      - run: staff/systems/steps
      # A real processor has time for all seeds, the examples in comments, and the other tests of counterexamples and
      # gdb.
      - run: cargo test -p labsim -p raft && cargo test -p raft --lib --features unit-tests
      - run: make check_counterexamples check_debugger
  variants:
    if: github.event.repository.visibility == 'public' || vars.RUN_CHECKS == 'true'
    runs-on: ubuntu-latest
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        run: |
          names=$({ echo reference; ls -I README.md staff/solutions; } | sed 's/\..*//' | jq -cnR '[inputs]')
          echo "names=$names" >> "$GITHUB_OUTPUT"
  # No test may fail a correct variant, with 1,000 new seeds for Raft and 100 for the services.
  correct:
    needs: variants
    strategy:
      fail-fast: false
      matrix:
        name: ${{ fromJSON(needs.variants.outputs.names) }}
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable && rustup default stable
      - run: cargo run -q -p labmutants -- "$NAME" --correct --kv-seeds 100 --first-seed "$((GITHUB_RUN_NUMBER * 1000 + 1))"
        env:
          NAME: ${{ matrix.name }}
