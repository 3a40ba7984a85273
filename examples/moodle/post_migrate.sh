#!/bin/sh
# `covey app migrate` runs this after it has copied another app's data and before this app starts:
#   sh post_migrate.sh -R SOURCE_REPO -B SOURCE_BRANCH -r REPO -b BRANCH
# Gives the copy its own database password and host name, and disables its outgoing email.
set -eu

docker compose up --detach --wait db
docker compose exec -T db sh -c 'psql --username=moodle --dbname=moodle --set=word="$(cat /run/secrets/db-password)"' << 'EOF'
ALTER ROLE moodle PASSWORD :'word';
EOF
docker compose run --rm -T --entrypoint sh web -ec '
  touch /var/moodledata/no-mails
  php /var/www/moodle/admin/tool/replace/cli/replace.php --non-interactive \
    --search="//$(cat /var/moodledata/site)" --replace="//$SITE"
  printf "%s" "$SITE" > /var/moodledata/site
  php /var/www/moodle/admin/cli/purge_caches.php'
