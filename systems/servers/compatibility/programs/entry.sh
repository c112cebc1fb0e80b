#!/bin/sh
# Usage: entry.sh COMMAND...
#
# Does what the entry scripts of containers do, and then becomes `COMMAND DATABASE PORT`. The server is reached only if
# each step has worked.
set -eu

root=$(pwd | sed 's|/$||')/service
mkdir -p "$root/settings" "$root/data"
sync . "$root"

cat >"$root/settings/template" <<END
database = $root/data/values.db
port = @PORT@
END

is_rendered=false
trap 'is_rendered=true' USR1
(
    sleep 0.1
    sed 's/@PORT@/7000/' "$root/settings/template" >"$root/settings/server"
    kill -s USR1 $$
) &
# The signal may interrupt the first wait.
wait $! || wait $!
if ! $is_rendered; then
    echo "the child's signal has not arrived" >&2
    exit 1
fi

setting() {
    grep "^$1 " "$root/settings/server" | cut -d = -f 2 | tr -d ' '
}

exec "$@" "$(setting database)" "$(setting port)"
