# Everything that must pass before a change lands. In the first job, system and compiler are fixed, because a new lint or
# library would otherwise fail every change. The workflow `weekly` tries the newest ones.
name: gate
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
# A course's private copy needs its minutes for grading.
jobs:
  gate:
    if: github.event.repository.visibility == 'public' || vars.RUN_CHECKS == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.95.0 --component clippy,rustfmt && rustup default 1.95.0
      - uses: mamba-org/setup-micromamba@v3
      # The grader's sandbox needs user namespaces, which Ubuntu restricts.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run
      # These do not fit the time of `.ci/run` on slow cores.
      - run: make check ONLY="page mutants solutions" SOLUTIONS=plain NO_SKIP=1
  # Runs a lab on the three systems that students use: in virtual time on Linux, and in real time on the others, because
  # these runners have no container.
  systems:
    if: github.event.repository.visibility == 'public' || vars.RUN_CHECKS == 'true'
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    env:
      LAB_CONTAINER: "no"
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable && rustup default stable
      - run: cargo test 2A
      - run: cargo install --locked --path lab
      - run: cargo lab run 2A
  # The staff's packages may ask for a newer compiler than the students'.
  oldest_rust:
    if: github.event.repository.visibility == 'public' || vars.RUN_CHECKS == 'true'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - run: |
          oldest=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
          rustup toolchain install --profile minimal "$oldest"
          cargo "+$oldest" check --workspace --all-targets --locked --exclude labgrade --exclude labdocs --exclude labmutants
