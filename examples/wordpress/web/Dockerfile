FROM debian:bookworm-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends \
      apache2 curl libapache2-mod-php php-curl php-gd php-intl php-mbstring php-mysql php-xml php-zip \
      wordpress wordpress-theme-twentytwentythree \
 && rm -rf /var/lib/apt/lists/* \
 && a2enmod proxy_http rewrite remoteip \
 && a2dissite 000-default
COPY entrypoint.sh /usr/local/bin/entrypoint.sh
COPY upgrade.php /usr/local/lib/upgrade.php
COPY config-default.php /etc/wordpress/config-default.php
COPY wordpress.conf /etc/apache2/sites-enabled/wordpress.conf
EXPOSE 80
# Graceful stop: Apache finishes in-flight requests.
STOPSIGNAL SIGWINCH
ENTRYPOINT ["sh", "/usr/local/bin/entrypoint.sh"]
CMD ["apache2", "-D", "FOREGROUND"]
