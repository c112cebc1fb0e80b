#!/bin/sh -eu
# Usage: outside.sh [CALL]
# Rewrites the append-only file of a real Valkey on loopback, and starts it again. strace fails one sync of the
# directory: the third, after the start and the rewrite's beginning. With `outside.sh 99`, none fails.
cd "$(mktemp -d)"
trap 'rm -r "$PWD"' EXIT
serve() {
    "$@" valkey-server --bind 127.0.0.1 --port 16379 --appendonly yes --appendfsync always --loglevel warning &
    sleep 2
}
ask() { valkey-cli -p 16379 "$@"; }

serve strace -o /dev/null -P "$PWD/appendonlydir" -e "inject=fdatasync:error=EIO:when=${1:-3}"
ask set key value
ask bgrewriteaof
sleep 2
ask shutdown
wait
ls appendonlydir
serve
ask get key && ask shutdown
wait
