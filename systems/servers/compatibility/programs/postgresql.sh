#!/bin/sh
# Usage: postgresql.sh POSTGRES ADDRESS
#
# Makes a cluster in ./data unless there is one, and then becomes its server.
set -eu

# The cluster gets its name only when it is finished and synced, so a crash during initdb leaves none.
if [ ! -d data ]; then
    rm -rf unfinished
    "$(dirname "$1")/initdb" --pgdata unfinished --username postgres --auth trust
    echo 'host all all all trust' >>unfinished/pg_hba.conf
    sync unfinished/pg_hba.conf
    mv unfinished data
fi
sync .

exec "$1" -D data -h "$2"
