name: Test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  verify:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install stable --profile default && rustup default stable
      - uses: Swatinem/rust-cache@v2
      - name: Install the optional checkers
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends prometheus shellcheck
          pipx install ruff
          command -v cargo-deny || cargo install cargo-deny --locked --debug
          GOBIN=$HOME/.cargo/bin go install github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
      - run: scripts/verify

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install stable --profile minimal && rustup default stable
      - uses: Swatinem/rust-cache@v2
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends strace lintian
      - run: cargo test --workspace --locked
      - name: Check the packages
        run: |
          scripts/package --binary target/debug/baton
          lintian --fail-on error target/package/*.deb

  releases:
    strategy:
      fail-fast: false
      matrix:
        commit: ["dbfd70a", "f299269", "3662e67", "9ead692"]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: rustup toolchain install stable --profile minimal && rustup default stable
      - uses: Swatinem/rust-cache@v2
      - run: scripts/check-release ${{ matrix.commit }}
