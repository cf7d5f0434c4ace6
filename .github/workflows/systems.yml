# Runs a lab on the three systems that students use: in virtual time on Linux, and in real time on the others, because these runners have no
# container. Also checks the oldest Rust version that we support.
name: systems
on: [push, pull_request]
permissions:
  contents: read
# A course's private copy needs its minutes for grading.
jobs:
  lab:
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
  oldest_rust:
    if: github.event.repository.visibility == 'public' || vars.RUN_CHECKS == 'true'
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install --profile minimal "$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)"
      - run: cargo "+$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)" check --workspace --all-targets --locked
