#!/bin/sh
# Initializes the database at the first start, and upgrades it if the image has a newer Moodle.
set -eu
. /etc/apache2/envvars
mkdir -p "$APACHE_RUN_DIR" "$APACHE_LOCK_DIR"
chown www-data:www-data /var/moodledata
moodle() {
  script=$1
  shift
  setpriv --reuid=www-data --regid=www-data --init-groups php "/var/www/moodle/admin/cli/$script.php" "$@"
}

if [ -e /var/moodledata/installed ]; then
  moodle upgrade --non-interactive
else
  moodle install_database --agree-license --fullname="$SITE" --shortname=moodle \
    --adminemail="admin@$SITE" --adminpass="$(cat /run/secrets/admin-password)"
  touch /var/moodledata/installed
fi
# Moodle's content contains absolute URLs. Record their host name for post_migrate.sh to replace.
[ -e /var/moodledata/site ] || printf '%s' "$SITE" > /var/moodledata/site
exec "$@"
