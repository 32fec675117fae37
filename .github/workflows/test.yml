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
    container: rust:1-bookworm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: rustup component add clippy rustfmt
      - uses: ./.github/actions/install-tools
      - uses: Swatinem/rust-cache@v2
      - run: scripts/verify

  test:
    runs-on: ubuntu-24.04
    # The tests use the packages of Debian 12, trace processes, and mount file systems.
    container: {image: "rust:1-bookworm", options: --privileged --init}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/install-tools
      - uses: Swatinem/rust-cache@v2
      - run: cargo test --workspace --locked
      - run: scripts/servers
      - name: Check the packages
        run: |
          apt-get install --yes --no-install-recommends lintian
          scripts/package --binary target/debug/baton
          lintian --fail-on error target/package/*.deb

  releases:
    strategy:
      fail-fast: false
      matrix:
        commit: ["dbfd70a", "f299269", "3662e67", "9ead692", "79f45e1", "cc7d60e", "4034e90"]
    runs-on: ubuntu-24.04
    container: {image: "rust:1-bookworm", options: --privileged --init}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: ./.github/actions/install-tools
      - uses: Swatinem/rust-cache@v2
      - run: scripts/check-release ${{ matrix.commit }}
