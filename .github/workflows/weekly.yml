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
  slow:
    if: github.event.repository.visibility == 'public' || vars.RUN_CHECKS == 'true'
    strategy:
      fail-fast: false
      matrix:
        # GitHub ends a job after six hours. The simulation depends on the code that the compiler generates, so the
        # release is checked with the next compiler too.
        include:
          - { make: release, rust: stable, install: cargo-audit mdbook@0.5.2 }
          - { make: release, rust: beta, install: cargo-audit mdbook@0.5.2 }
          - { make: mutants, rust: stable }
          - { make: survey WHAT=pairs, rust: stable }
          - { make: check ONLY="docs pictures lessons play", rust: stable, install: mdbook@0.5.2 }
          - { make: check ONLY="patches screens false_positives refusals", rust: stable }
          - { make: check ONLY="store parsers peers publish replay container", rust: stable, install: cargo-binstall cargo-fuzz }
          - { make: check_systems ON="mac_and_windows next_cargo real_time busy elsewhere", rust: stable }
    name: make ${{ matrix.make }} (${{ matrix.rust }})
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
        with:
          # Some checks use earlier commits.
          fetch-depth: 0
      - run: rustup toolchain install ${{ matrix.rust }} --component clippy,rustfmt,rust-src && rustup default ${{ matrix.rust }}
      # The check of the handout tries the lints that students will get next.
      - run: rustup toolchain install nightly --profile minimal
      # The grader's sandbox needs user namespaces, which Ubuntu restricts.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: sudo apt-get update && sudo apt-get install -y binutils-mingw-w64-x86-64 gdb python3-venv
      # The store gives the answers of Redis 7.0, and Ubuntu's own package may be newer.
      - uses: mamba-org/setup-micromamba@v3
      - run: |
          micromamba create --yes --prefix "$RUNNER_TEMP/redis" --channel conda-forge redis-server=7.0
          echo "$RUNNER_TEMP/redis/bin" >> "$GITHUB_PATH"
      - if: matrix.install
        run: cargo install --locked ${{ matrix.install }}
      - run: make ${{ matrix.make }}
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
      - run: make check ONLY="counterexamples debugger"
  # No test may fail a correct variant, with 200 new seeds for Raft and 20 for the services.
  correct:
    if: github.event.repository.visibility == 'public' || vars.RUN_CHECKS == 'true'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable && rustup default stable
      - run: >
          cargo run --quiet --profile tools --package labmutants --
          --correct --changed-labs --seeds 200 --kv-seeds 20 --first-seed "$((GITHUB_RUN_NUMBER * 1000 + 1))"
