# A long sweep with seeds that no night before has had, on as many machines as there are shards, and the kept capsules.
name: nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
    inputs:
      time:
        description: How long each shard sweeps, as `squall sweep --time` reads it
        default: 2h

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Build
        run: |
          rustup toolchain install stable --profile minimal
          cargo +stable build --release -p squall-cli
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: squall
          path: target/release/squall

  corpus:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: squall
      - name: Each kept capsule ends as it is expected to
        run: |
          chmod +x squall
          ./squall --format github corpus verify --junit corpus.xml
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: corpus
          path: corpus.xml

  sweep:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: squall
      - name: Fetch the journal of an earlier attempt, if it left one
        if: github.run_attempt > 1
        continue-on-error: true
        uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: shard-${{ matrix.shard }}
          path: shard-${{ matrix.shard }}
      - name: Sweep
        env:
          NIGHT: ${{ github.run_number }}
          SHARD: ${{ matrix.shard }}
          TIME: ${{ inputs.time || '2h' }}
        # Each night has eight billion seeds of its own: more than it can run.
        run: |
          chmod +x squall
          if [ -f "shard-$SHARD/journal.jsonl" ]; then
            set -- --resume "shard-$SHARD"
          else
            set -- --seeds "$(( NIGHT * 8000000000 ))+8000000000" --shard "$SHARD/8" --isolate --out "shard-$SHARD"
          fi
          ./squall --format github sweep "$@" --time "$TIME" --junit "shard-$SHARD/junit.xml"
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: shard-${{ matrix.shard }}
          path: shard-${{ matrix.shard }}
          overwrite: true

  report:
    needs: sweep
    if: ${{ !cancelled() }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
      - name: One report of all shards
        run: |
          chmod +x squall/squall
          squall/squall --format github merge shard-* --out report
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: always()
        with:
          name: report
          path: report
          overwrite: true
