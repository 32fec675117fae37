name: Soak

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    strategy:
      fail-fast: false
      matrix:
        # The last one is an hour of random faults, with other seeds in each run.
        arguments: [simulations, faults, fuzz, "1 ${{ github.run_number }}000"]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install stable --profile minimal && rustup default stable
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends iproute2 nftables iptables faketime e2fsprogs
      # Partitions and power cuts need root.
      - run: sudo env "PATH=$PATH" "HOME=$HOME" scripts/soak ${{ matrix.arguments }}
      - if: failure()
        run: sudo tar --create --gzip --ignore-failed-read --file evidence.tar.gz store target/fuzz/*.log target/fuzz/*-{crash,oom,timeout}-*
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: evidence-${{ strategy.job-index }}
          path: evidence.tar.gz

  processes:
    strategy:
      fail-fast: false
      matrix:
        arguments: [processes, trials, stories, leases, game-day]
    runs-on: ubuntu-24.04
    # The trials use the packages of Debian 12, and have namespaces of their own.
    container: {image: "rust:1-bookworm", options: --privileged --init}
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
        # The game day builds the last release.
        with: {fetch-depth: 0}
      - uses: ./.github/actions/install-tools
      - run: scripts/soak ${{ matrix.arguments }}

  # An advisory can appear without a change here.
  advisories:
    runs-on: ubuntu-24.04
    container: rust:1-bookworm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/install-tools
      - run: cargo deny check advisories
