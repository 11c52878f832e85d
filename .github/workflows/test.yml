# Runs the README's commands on the systems that its readers have, and checks formatting, lints and the stable libraries.
# `.ci/run` has the other checks.
name: Test

on:
  pull_request:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  readme:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    defaults:
      run:
        # On Windows, this is Git Bash.
        shell: bash
        # Many readers have a space in the name of their home directory.
        working-directory: Jane Doe
    steps:
      - uses: actions/checkout@v4
        with:
          path: Jane Doe
          persist-credentials: false

      - run: rustup toolchain install stable --no-self-update --profile minimal --component rustfmt,clippy

      - name: Run ./testnet/up, a payment, an attack and a benchmark
        run: .ci/four-uses

      # The tests use Unix signals and file modes.
      - if: runner.os != 'Windows'
        run: cargo test --workspace

  lints:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          # `semver` reads the releases from the history.
          fetch-depth: 0
          persist-credentials: false

      - run: rustup toolchain install stable --no-self-update --profile minimal --component rustfmt,clippy

      - run: .ci/run fmt clippy semver
