name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  package:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      # The program needs the C library that it was built with, and the container image is based on Debian 12.
      - name: Build on Debian 12
        run: >-
          docker run --rm --volume "$PWD:/baton" --workdir /baton rust:1-bookworm
          cargo build --profile dist --locked -p baton-cli
      - name: Check that the tag is the program's version
        run: test "$(target/dist/baton --version | head -n 1)" = "baton ${GITHUB_REF_NAME#v}"
      - run: sudo apt-get update && sudo apt-get install --yes lintian podman
      - run: cargo install --locked mdbook@0.5.2 mdbook-mermaid@0.17.0
      - run: scripts/package --binary target/dist/baton --out packages
        env:
          MAINTAINER: The Baton authors <${{ github.repository_owner }}@users.noreply.github.com>
      - run: lintian --fail-on error packages/*.deb
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: packages

  publish:
    needs: package
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - run: sha256sum baton* > SHA256SUMS
      - run: >-
          gh release create "$GITHUB_REF_NAME" --verify-tag
          --notes "See the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
          baton* SHA256SUMS
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
