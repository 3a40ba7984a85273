#!/bin/sh
# Creates the database and its password at the first start, then runs the server. The server shuts
# down cleanly on SIGTERM.
set -eu

data=/var/lib/mysql/data
# Create both under temporary names and rename them, so that an interrupted first start is retried.
if [ ! -e /secret/db-password ]; then
    head -c 32 /dev/urandom | base64 | tr -d '+/=\n' > /secret/db-password.new
    # PHP in the web container reads this file. www-data has the same group ID in all Debian images.
    chown root:www-data /secret/db-password.new
    chmod 640 /secret/db-password.new
    mv /secret/db-password.new /secret/db-password
fi
if [ ! -d $data ]; then
    rm -rf $data.new
    mariadb-install-db --user=mysql --datadir=$data.new --auth-root-authentication-method=socket --skip-test-db > /dev/null
    mv $data.new $data
fi

# Reset the password at every start, before clients can connect. The data may have been copied from
# another branch's app, which has a different password.
install -d -o mysql -g mysql /run/mysqld
install -o mysql -g mysql -m 600 /dev/null /run/mysqld/init.sql
cat > /run/mysqld/init.sql << EOF
CREATE DATABASE IF NOT EXISTS wordpress CHARACTER SET utf8mb4;
CREATE USER IF NOT EXISTS wordpress@'%';
ALTER USER wordpress@'%' IDENTIFIED BY '$(cat /secret/db-password)';
GRANT ALL ON wordpress.* TO wordpress@'%';
EOF
exec mariadbd --user=mysql --datadir=$data --init-file=/run/mysqld/init.sql --bind-address=0.0.0.0 --skip-name-resolve
