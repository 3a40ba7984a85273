#!/bin/sh
# Starts as root, and runs the server as postgres. As in the official image, the first start runs a
# temporary server that listens only on the Unix socket, so `pg_isready` passes before the port opens.
set -eu

case "$1" in -*) set -- postgres "$@" ;; esac
[ "$1" = postgres ] || exec "$@"
# As in the official image, every start reads this file, although only the first one needs the password.
[ -z "${POSTGRES_PASSWORD_FILE:-}" ] || POSTGRES_PASSWORD=$(cat "$POSTGRES_PASSWORD_FILE")
mkdir -p "$PGDATA"
chmod 700 "$PGDATA"
if [ "$(id -u)" = 0 ]; then
    find "$PGDATA" ! -user postgres -exec chown postgres:postgres {} +
    exec setpriv --reuid postgres --regid postgres --init-groups sh "$0" "$@"
fi

if [ ! -e "$PGDATA/PG_VERSION" ]; then
    # From version 18 on, the official image does not start next to the data of another version.
    if [ "$PGDATA" = "/var/lib/postgresql/$PG_MAJOR/docker" ] && find /var/lib/postgresql -name PG_VERSION | grep .; then
        echo "The volume has the data of another version." >&2
        exit 1
    fi
    if [ "$PGDATA" = "/var/lib/postgresql/$PG_MAJOR/docker" ] && mountpoint -q /var/lib/postgresql/data; then
        echo "This version does not use the mount at /var/lib/postgresql/data." >&2
        exit 1
    fi
    user=${POSTGRES_USER:-postgres}
    initdb --username="$user" --auth=trust --no-instructions ${POSTGRES_INITDB_ARGS:-}
    echo "host all all all ${POSTGRES_HOST_AUTH_METHOD:-scram-sha-256}" >> "$PGDATA/pg_hba.conf"
    pg_ctl start --options="-c listen_addresses=''"
    psql --username="$user" --dbname=postgres -v ON_ERROR_STOP=1 \
        -v name="${POSTGRES_DB:-$user}" -v password="$POSTGRES_PASSWORD" << 'EOF'
ALTER ROLE CURRENT_USER PASSWORD :'password';
SELECT format('CREATE DATABASE %I', :'name') WHERE :'name' <> 'postgres' \gexec
EOF
    pg_ctl stop
fi
exec "$@"
