# Runs the commands of the README and the guides, as a reader would. This takes too long for every change.
name: docs
on:
  schedule:
    - cron: "20 2 * * 6"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  commands:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          # The check clones this repository.
          fetch-depth: 0
      - run: rustup update stable && rustup default stable
      # The grader's jail needs user namespaces, which Ubuntu restricts.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: sudo apt-get update && sudo apt-get install -y gdb
      - run: make check_docs
