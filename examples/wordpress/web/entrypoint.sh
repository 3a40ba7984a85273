#!/bin/sh
# Creates the session cookie key at the first start, then runs the command.
set -eu

# A new volume is owned by root.
chown www-data:www-data /var/lib/wordpress/wp-content/uploads
if [ ! -e /secret/cookie-key ]; then
    # Write a temporary file and rename it, so that the key is never incomplete.
    head -c 32 /dev/urandom | base64 > /secret/cookie-key.new
    chown root:www-data /secret/cookie-key.new
    chmod 640 /secret/cookie-key.new
    mv /secret/cookie-key.new /secret/cookie-key
fi

export APACHE_CONFDIR=/etc/apache2
. /etc/apache2/envvars
# A killed container leaves its PID file behind, and that PID may now belong to another process.
rm -f "$APACHE_PID_FILE"
exec "$@"
