on: pull_request
permissions: { contents: read }
jobs:
  squall:
    runs-on: ubuntu-latest
    container: your-org/ci:1 # has Squall and your servers
    timeout-minutes: 5
    env: { SQUALL_OUT: found }
    steps:
      - uses: actions/checkout@v7
      - run: squall corpus verify --system redis.toml --time 1m
      - run: squall sweep --system redis.toml --time 2m --max-fail 1 --shrink-time 20s
      - uses: actions/upload-artifact@v7
        if: failure()
        with: { path: found }
