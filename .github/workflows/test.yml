# Runs the README's commands on the systems that its readers have, and checks formatting, lints and style.
# `.ci/run` has the other checks. The variable RUSTUP_TOOLCHAIN overrides `rust-toolchain.toml`, which says `stable`.
name: Test

on:
  pull_request:
  push:
    branches: [main]
  # A new release of Rust can break the README's commands without any commit.
  schedule:
    - cron: "23 4 * * 1"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: test-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  readme:
    env:
      TALLY_ALL_ROUNDS: 1
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
        # The version that we test, which Cargo.toml names, and the one that a new reader gets.
        rust: [rust-version, stable]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    defaults:
      run:
        # On Windows, this is Git Bash.
        shell: bash
        # Many readers have a space in the name of their home directory.
        working-directory: Jane Doe
    steps:
      - uses: actions/checkout@v7
        with:
          path: Jane Doe
          persist-credentials: false

      - name: Install Rust
        env:
          RUST: ${{ matrix.rust }}
        run: |
          if [[ $RUST == rust-version ]]; then RUST=$(grep '^rust-version = ' Cargo.toml | cut -d '"' -f 2); fi
          rustup toolchain install "$RUST" --no-self-update --profile minimal --component rustfmt,clippy
          echo "RUSTUP_TOOLCHAIN=$RUST" >>"$GITHUB_ENV"

      - name: Run ./testnet/up, a payment, an attack and a benchmark
        run: .ci/four-uses

      # The tests use Unix signals and file modes.
      - if: runner.os != 'Windows'
        run: cargo test --workspace

      - name: Run the long tests
        if: runner.os != 'Windows'
        run: cargo test --workspace --exclude tally-examples --tests -- --ignored --skip 'corpus::'

  lints:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false

      # Each release of Rust brings new lints, which must not fail a change that has nothing to do with them.
      - name: Check formatting, lints and style with the version that we test
        shell: bash
        run: |
          rust=$(grep '^rust-version = ' Cargo.toml | cut -d '"' -f 2)
          rustup toolchain install "$rust" --no-self-update --profile minimal --component rustfmt,clippy
          RUSTUP_TOOLCHAIN=$rust .ci/run fmt clippy style
