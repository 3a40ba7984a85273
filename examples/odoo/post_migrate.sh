#!/bin/sh
# `covey app migrate` runs this after it has copied another app's data and before this app starts:
#   sh post_migrate.sh -R SOURCE_REPO -B SOURCE_BRANCH -r REPO -b BRANCH
# Gives the copy its own database password, and disables its outgoing email and scheduled jobs.
set -eu

docker compose up --detach --wait db
docker compose exec -T db sh -c 'psql --username=odoo --dbname=postgres --set=word="$(cat /run/secrets/db-password)"' << 'EOF'
ALTER ROLE odoo PASSWORD :'word';
EOF
docker compose run --rm -T web odoo neutralize --database=odoo
