#!/bin/sh
# Copies WordPress into the volume at the first start. Does not wait for the database.
set -eu

# wp-config.php is written last, so that an interrupted copy is retried.
if [ ! -e wp-config.php ]; then
    tar -C /usr/share/wordpress --dereference -c \
        --exclude ./wp-content --exclude ./.htaccess --exclude ./wp-config.php . | tar -x
    mkdir -p wp-content/uploads
    cp -rL /var/lib/wordpress/wp-content/themes wp-content/
    chown -R www-data:www-data .
    sed "s/RANDOM_SECRET/$(od -An -N32 -tx1 /dev/urandom | tr -d ' \n')/" /usr/src/wp-config.php > wp-config.new
    mv wp-config.new wp-config.php
fi

export APACHE_CONFDIR=/etc/apache2
. /etc/apache2/envvars
rm -f "$APACHE_PID_FILE"
exec "$@"
