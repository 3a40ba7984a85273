#!/bin/sh
# Creates the session key and installs the wiki at the first start, then runs the command.
set -eu

wiki=/usr/share/mediawiki
# A new volume is owned by root.
chown www-data:www-data /var/lib/mediawiki/images
if [ ! -e /secret/session-key ]; then
    # Write a temporary file and rename it, so that the key is never incomplete.
    head -c 32 /dev/urandom | base64 > /secret/session-key.new
    chown root:www-data /secret/session-key.new
    chmod 640 /secret/session-key.new
    mv /secret/session-key.new /secret/session-key
fi

# The installer creates the main page last. An interrupted installation resumes where it stopped.
if ! php /usr/local/lib/has-pages.php; then
    # This random password is discarded. README.md explains how to set your own.
    head -c 32 /dev/urandom | base64 > /tmp/password
    # The installer requires a separate directory for the settings file that it generates.
    mkdir /tmp/settings
    MW_CONFIG_FILE=/tmp/settings/LocalSettings.php php $wiki/maintenance/install.php \
        --dbtype=postgres --dbserver=db --dbname=mediawiki --dbuser=mediawiki --dbpassfile=/secret/db-password \
        --passfile=/tmp/password --confpath=/tmp/settings --server="https://$SITE" --scriptpath= Wiki Admin >&2
    rm -r /tmp/settings /tmp/password
fi

export APACHE_CONFDIR=/etc/apache2
. /etc/apache2/envvars
# A killed container leaves its PID file behind, and that PID may now belong to another process.
rm -f "$APACHE_PID_FILE"
exec "$@"
