#!/usr/bin/env bash
# Does what the entry script of PostgreSQL's official image is documented to do. As root it prepares the folders, and
# becomes the user postgres. If there is no database, it makes one from the variables POSTGRES_*, and runs the files in
# /docker-entrypoint-initdb.d on a server that listens only on a Unix socket.
set -euo pipefail

[[ $1 != -* ]] || set -- postgres "$@"
[[ $1 == postgres ]] || exec "$@"

mkdir -p "$PGDATA" /var/run/postgresql
chmod 700 "$PGDATA"
chmod 3775 /var/run/postgresql
if [[ $(id -u) == 0 ]]; then
    find "$PGDATA" /var/run/postgresql ! -user postgres -exec chown postgres {} +
    exec gosu postgres "$0" "$@"
fi

if [[ ! -s $PGDATA/PG_VERSION ]]; then
    user=${POSTGRES_USER:-postgres}
    database=${POSTGRES_DB:-$user}
    method=${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}
    [[ $method == trust ]] || : "${POSTGRES_PASSWORD:?it is needed, unless POSTGRES_HOST_AUTH_METHOD is trust}"
    read -ra options <<<"${POSTGRES_INITDB_ARGS:-}"
    initdb --username "$user" --pwfile <(echo "${POSTGRES_PASSWORD:-unused}") "${options[@]}"
    echo "host all all all $method" >>"$PGDATA/pg_hba.conf"
    echo "listen_addresses = '*'" >>"$PGDATA/postgresql.conf"

    pg_ctl --wait --options "-c listen_addresses=''" start
    sql=(psql --no-psqlrc --set ON_ERROR_STOP=1 --username "$user")
    [[ $database == postgres ]] || "${sql[@]}" --dbname postgres --set name="$database" <<<'CREATE DATABASE :"name"'
    for file in /docker-entrypoint-initdb.d/*; do
        case $file in
        *.sql) "${sql[@]}" --dbname "$database" --file "$file" ;;
        *.sh) bash "$file" ;;
        esac
    done
    pg_ctl --wait --mode fast stop
fi
exec "$@"
