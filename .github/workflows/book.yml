# Publishes the book with the playground. In the repository's settings, the source of Pages must be "GitHub Actions".
name: Book

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: book

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false

      - name: Install what the book and the playground need
        run: |
          sudo apt-get update -q
          sudo apt-get install -qy --no-install-recommends binaryen clang lld llvm
          rustup toolchain install stable --no-self-update --profile minimal --component rustfmt,clippy
          cargo install --locked mdbook

      - name: Run the lessons, whose output the book shows
        run: |
          python3 -m venv "$RUNNER_TEMP/python"
          . "$RUNNER_TEMP/python/bin/activate"
          pip install ipykernel matplotlib nbclient ./python
          python python/run_lessons.py --pages target/lessons

      - run: docs/build --lessons target/lessons

      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/site

  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v5
