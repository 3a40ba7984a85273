#!/bin/sh
# Starts as root, and runs the server as mysql. The first start creates the database and its user,
# and the port stays closed meanwhile.
set -eu

[ "$1" = mariadbd ] || exec "$@"
data=/var/lib/mysql
if [ "$(id -u)" = 0 ]; then
    find $data ! -user mysql -exec chown mysql:mysql {} +
    exec setpriv --reuid mysql --regid mysql --init-groups sh "$0" "$@"
fi

if [ ! -d $data/mysql ]; then
    mariadb-install-db --datadir=$data --skip-test-db --skip-name-resolve > /dev/null
    mariadbd --datadir=$data --bootstrap << EOF
FLUSH PRIVILEGES;
CREATE DATABASE $MARIADB_DATABASE;
GRANT ALL ON $MARIADB_DATABASE.* TO $MARIADB_USER@'%' IDENTIFIED BY '$MARIADB_PASSWORD';
EOF
fi
exec "$@" --datadir=$data --skip-name-resolve
