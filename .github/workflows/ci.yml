# All that must hold before a change lands is in `.ci/run`, which runs on any machine. This gives it one.
name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # The check of released nodes takes them from the history.
          fetch-depth: 0
      - name: Rust and protoc
        run: |
          rustup toolchain install stable --profile minimal --component clippy,rustfmt
          rustup default stable
          sudo apt-get update
          sudo apt-get install --yes protobuf-compiler jq shellcheck
      # It keeps the compiled dependencies, of which wasmtime takes longest.
      - uses: Swatinem/rust-cache@f13886b937689c021905a6b90929199931d60db1 # v2.8.1
      # `.ci/run --all` installs Debian 12's postgresql-15, which Ubuntu lacks.
      - name: PostgreSQL's own packages
        run: |
          sudo apt-get install --yes postgresql-common
          sudo /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh -y
      # systems/foreign/go/test demands the defects of Debian 12's versions. Ubuntu's are newer, and lack some.
      - name: Go, and two Raft libraries from Debian 12
        run: |
          mkdir -p target/ci-tools
          sudo docker run --rm --volume /usr/share/gocode:/usr/share/gocode --volume "$PWD/target/ci-tools:/tools" \
            golang:1.26-bookworm sh -ec 'apt-get update
              apt-get install --yes --no-install-recommends golang-github-hashicorp-raft-dev golang-etcd-server-dev
              cp -R /usr/local/go /tools'
      # Ubuntu's is too old. `.ci/run` looks in this folder first.
      - name: Node.js 26
        run: sudo docker run --rm --volume "$PWD/target/ci-tools:/tools" node:26-bookworm cp -RT /usr/local /tools/node
      - name: Everything
        run: bash .ci/run --all
      - name: Keep what the sweep found
        if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: sweep
          path: |
            target/ci-sweep
            target/ci/*.log
          if-no-files-found: ignore
          overwrite: true

  # This job has never run: Squall has only been type-checked for macOS. Until it has passed once, its failure does not
  # fail the workflow. `.ci/run` needs Debian's packages, so the job runs only the tests.
  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    continue-on-error: true
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: The tests
        run: |
          rustup toolchain install stable --profile minimal
          rustup default stable
          make test test-rest

  # A job of its own, because it needs the compiler that the baseline was counted with.
  instructions:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Instructions and the cost of a build, with the compiler of the baselines
        run: |
          version=$(jq -r '.toolchain | split(" ")[1]' tools/bench/instructions.json)
          rustup toolchain install "$version" --profile minimal
          sudo apt-get update
          sudo apt-get install --yes valgrind
          RUSTUP_TOOLCHAIN=$version make instructions build-cost

  dependencies:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Licences, advisories, sources, crates that are built twice
        run: |
          rustup toolchain install stable --profile minimal
          cargo +stable install --locked cargo-deny
          cargo +stable deny --all-features check

  guide:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: The guide as a book
        env:
          TREE: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
        run: |
          rustup toolchain install stable --profile minimal
          cargo +stable install --locked mdbook
          # The book lacks the files outside docs. Link to the tree instead.
          sed -i '\#](\.\./#d' docs/SUMMARY.md
          sed -i "s#](\.\./\.\./#]($TREE/#g" docs/*/*.md
          mdbook build docs
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: guide
          path: target/guide
          overwrite: true
