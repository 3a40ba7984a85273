#!/bin/sh
# Copies WordPress into the volume at the first start, then runs the example's entrypoint.
set -eu

html=/var/www/html
# The marker is written last, so that an interrupted copy is retried.
if [ ! -e $html/.installed ]; then
    tar -C /usr/share/wordpress --dereference --exclude ./wp-content --exclude ./.htaccess -c . | tar -C $html -x
    mkdir -p $html/wp-content/uploads
    cp -rL /var/lib/wordpress/wp-content/themes $html/wp-content/
    chown -R www-data:www-data $html
    touch $html/.installed
fi
exec sh /usr/local/bin/entrypoint.sh "$@"
