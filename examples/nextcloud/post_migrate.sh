#!/bin/sh
# `covey app migrate` runs this after it has copied another app's data and before this app starts:
#   sh post_migrate.sh -R SOURCE_REPO -B SOURCE_BRANCH -r REPO -b BRANCH
# Gives the copy its own host name, and keeps it from sending email to the source app's users.
set -eu

occ() {
    docker compose run --rm -T --user www-data web php occ "$@"
}

site=$(docker compose run --rm -T web printenv SITE)
occ config:system:set trusted_domains 1 --value="$site"
occ config:system:set mail_smtpmode --value=null
