#!/bin/sh
# Creates the database and its password at the first start, then runs the server.
set -eu

data=/var/lib/postgresql/data
as_postgres() { setpriv --reuid=postgres --regid=postgres --init-groups "$@"; }
# Runs SQL in single-user mode, one statement per line. The server must not be running.
sql() { as_postgres postgres --single -D "$1" postgres > /dev/null; }

# Create both under temporary names and rename them, so that an interrupted first start is retried.
if [ ! -e /secret/db-password ]; then
    head -c 32 /dev/urandom | base64 | tr -d '+/=\n' > /secret/db-password.new
    # PHP in the web container reads this file. www-data has the same group ID in all Debian images.
    chown root:www-data /secret/db-password.new
    chmod 640 /secret/db-password.new
    mv /secret/db-password.new /secret/db-password
fi
install -d -o postgres -g postgres /var/run/postgresql
if [ ! -d $data ]; then
    rm -rf $data.new
    install -d -o postgres -g postgres -m 0700 $data.new
    as_postgres initdb --pgdata=$data.new --auth=peer --encoding=UTF8 --locale=C.UTF-8 --no-instructions > /dev/null
    echo "host all all all scram-sha-256" >> $data.new/pg_hba.conf
    printf '%s\n' 'CREATE ROLE mediawiki LOGIN' 'CREATE DATABASE mediawiki OWNER mediawiki' | sql $data.new
    mv $data.new $data
fi

# Reset the password at every start, before clients can connect. The data may have been copied from
# another branch's app, which has a different password.
echo "ALTER ROLE mediawiki PASSWORD '$(cat /secret/db-password)'" | sql $data
exec setpriv --reuid=postgres --regid=postgres --init-groups postgres -D $data -c listen_addresses='*'
