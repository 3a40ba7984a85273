#!/bin/sh
# `covey app migrate` runs this after it has copied another app's data and before this app starts:
#   sh post_migrate.sh -R SOURCE_REPO -B SOURCE_BRANCH -r REPO -b BRANCH
# Posts contain absolute URLs of images and other posts. Rewrites them to this app's host name.
set -eu

# This command also starts the database and waits until it is healthy.
site=$(docker compose run --rm -T web printenv SITE)
if [ -z "$(docker compose exec -T db mariadb wordpress --execute="SHOW TABLES LIKE 'wp_options'")" ]; then
    echo "WordPress was never set up in the source app, so there are no URLs to rewrite."
    exit
fi
docker compose exec -T db mariadb --batch wordpress << EOF
SET @old = (SELECT option_value FROM wp_options WHERE option_name = 'siteurl');
SET @new = 'https://$site';
UPDATE wp_posts SET post_content = REPLACE(post_content, CONCAT(@old, '/'), CONCAT(@new, '/'));
UPDATE wp_options SET option_value = @new WHERE option_name IN ('siteurl', 'home');
SELECT @old AS 'Old URL', @new AS 'New URL';
EOF
