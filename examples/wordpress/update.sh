#!/bin/sh
# `covey up --update` runs this after the previous release stops and before this one starts:
#   sh update.sh -r REPO -b BRANCH
# If the script fails, covey restores the data and restarts the previous release.
set -eu

# This command also starts the database and waits until it is healthy.
docker compose run --rm -T web php /usr/local/lib/upgrade.php
