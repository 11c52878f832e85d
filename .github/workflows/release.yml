# Makes the files of a release for each tag `v…`, as a draft, which somebody reads and publishes.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: write

jobs:
  release:
    # A named image, so that the system that builds a release changes only when we choose. This one has the longest support.
    runs-on: ubuntu-26.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false

      - name: Install what the book and the playground need
        run: |
          sudo apt-get update -q
          sudo apt-get install -qy --no-install-recommends binaryen clang lld llvm
          cargo install --locked mdbook

      - run: packaging/release

      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: target/packages

      - name: Draft the release
        if: github.ref_type == 'tag'
        run: gh release create "$GITHUB_REF_NAME" --draft --generate-notes target/packages/*
        env:
          GH_TOKEN: ${{ github.token }}
