# Examines a node after every push. Copy this file to .github/workflows in the repository of the node, and change the
# last line of the step "Examine" so that it starts your program.
#
# Tell GitHub where Tallystick is, with one of these variables (Settings > Secrets and variables > Actions > Variables).
# A teacher sets it once for the organisation of the class.
#
#   TALLYSTICK_PACKAGE  https address of tallystick-VERSION-x86_64-unknown-linux-gnu.tar.gz, made by packaging/release
#   TALLYSTICK_SOURCE   https address of the Git repository. The first run then builds the program, which takes minutes.

name: Examine

on: [push, workflow_dispatch]

permissions:
  contents: read

jobs:
  examine:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    defaults:
      run:
        shell: bash
    env:
      PACKAGE: ${{ vars.TALLYSTICK_PACKAGE }}
      SOURCE: ${{ vars.TALLYSTICK_SOURCE }}
    steps:
      - uses: actions/checkout@v7

      - name: Install the package
        if: env.PACKAGE != ''
        run: curl --fail --silent --show-error --location "$PACKAGE" | sudo tar -C /usr/local --strip-components 1 -xz

      - name: Find the program of an earlier run
        id: earlier
        if: env.PACKAGE == ''
        uses: actions/cache/restore@v5
        with:
          path: ~/.cargo/bin/tally
          key: tally-${{ env.SOURCE }}

      - name: Build the program
        if: env.PACKAGE == '' && steps.earlier.outputs.cache-hit != 'true'
        run: |
          rustup update stable
          cargo +stable install --locked --git "$SOURCE" tallystick

      # This comes before the examination, because a node that fails it ends the job.
      - name: Keep the program for later runs
        if: env.PACKAGE == '' && steps.earlier.outputs.cache-hit != 'true'
        uses: actions/cache/save@v5
        with:
          path: ~/.cargo/bin/tally
          key: ${{ steps.earlier.outputs.cache-primary-key }}

      - name: Examine
        run: |
          tally testnet examine --junit result.xml -- \
            python3 node.py --network {network} --listen 127.0.0.1:{port} --peer={peers} --mine={mine} | tee result.txt

      - name: Show the result on the page of the run
        if: always()
        run: |
          touch result.txt
          { echo '```'; cat result.txt; echo '```'; } >> "$GITHUB_STEP_SUMMARY"

      - name: Keep the result for other programs (JUnit)
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: result
          path: result.xml
          if-no-files-found: ignore
