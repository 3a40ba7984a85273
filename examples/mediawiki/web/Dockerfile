FROM debian:bookworm-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends \
      apache2 curl imagemagick libapache2-mod-php mediawiki php-apcu php-cli php-curl php-pgsql \
 && rm -rf /var/lib/apt/lists/* \
 && a2enmod headers remoteip rewrite \
 && a2dissite 000-default \
 && a2disconf mediawiki
COPY entrypoint.sh /usr/local/bin/entrypoint.sh
COPY has-pages.php /usr/local/lib/has-pages.php
COPY LocalSettings.php /etc/mediawiki/LocalSettings.php
COPY mediawiki.conf /etc/apache2/sites-enabled/mediawiki.conf
EXPOSE 80
# Graceful stop: Apache finishes in-flight requests.
STOPSIGNAL SIGWINCH
ENTRYPOINT ["sh", "/usr/local/bin/entrypoint.sh"]
CMD ["apache2", "-D", "FOREGROUND"]
