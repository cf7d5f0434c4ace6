# Tests each correct variant of the solution with a thousand new seeds. No test may fail.
# Also checks that every known bug still compiles, which takes too long for each change.
name: seeds
on:
  schedule:
    - cron: "20 3 * * 6"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  patches:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable && rustup default stable
      - run: make check_patches
  variants:
    runs-on: ubuntu-latest
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        run: |
          names=$({ echo reference; ls staff/mutants/correct; } | sed 's/\.patch$//' | jq -cnR '[inputs]')
          echo "names=$names" >> "$GITHUB_OUTPUT"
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
      - run: cargo run -q -p labgrade -- mutants "$NAME" --correct --kv-seeds 100 --first-seed "$((GITHUB_RUN_NUMBER * 1000 + 1))"
        env:
          NAME: ${{ matrix.name }}
