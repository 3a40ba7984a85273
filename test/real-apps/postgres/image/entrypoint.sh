#!/bin/sh
# Starts as root, and runs the server as postgres. As in the official image, the first start runs a
# temporary server that listens only on the Unix socket, so `pg_isready` passes before the port opens.
set -eu

[ "$1" = postgres ] || exec "$@"
if [ "$(id -u)" = 0 ]; then
    find "$PGDATA" ! -user postgres -exec chown postgres:postgres {} +
    chmod 700 "$PGDATA"
    exec setpriv --reuid postgres --regid postgres --init-groups sh "$0" "$@"
fi

if [ ! -e "$PGDATA/PG_VERSION" ]; then
    initdb --username="$POSTGRES_USER" --auth=trust --encoding=UTF8 --no-instructions
    echo "host all all all scram-sha-256" >> "$PGDATA/pg_hba.conf"
    pg_ctl start --options="-c listen_addresses=''"
    psql --username="$POSTGRES_USER" --dbname=postgres -v ON_ERROR_STOP=1 \
        -v name="${POSTGRES_DB:-$POSTGRES_USER}" -v password="$POSTGRES_PASSWORD" << 'EOF'
ALTER ROLE CURRENT_USER PASSWORD :'password';
CREATE DATABASE :"name";
EOF
    pg_ctl stop
fi
exec "$@" -c listen_addresses='*'
