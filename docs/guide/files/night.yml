on:
  schedule: [cron: "17 1 * * *"]
permissions: { contents: read }
jobs:
  squall:
    runs-on: ubuntu-latest
    container: your-org/ci:1 # has Squall and your servers
    timeout-minutes: 240
    env: { SQUALL_OUT: found }
    steps:
      - uses: actions/checkout@v7
      - run: squall corpus verify --system redis.toml --time 1h
      # Each night has a million seeds of its own.
      - run: squall sweep --system redis.toml --time 2h --seeds "${GITHUB_RUN_NUMBER}000000+1000000"
        if: ${{ !cancelled() }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with: { path: found }
