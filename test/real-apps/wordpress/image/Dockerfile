# Substitute for wordpress, with its variables, volume and stop signal. It has no health check.
FROM debian:trixie-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends \
      apache2 libapache2-mod-php php-mysql wordpress wordpress-theme-twentytwentyfive \
 && rm -rf /var/lib/apt/lists/* /var/www/html/* \
 && a2enmod rewrite \
 && a2dissite 000-default
COPY site.conf /etc/apache2/sites-enabled/site.conf
COPY wp-config.php /usr/src/wp-config.php
COPY entrypoint.sh /usr/local/bin/entrypoint.sh
WORKDIR /var/www/html
VOLUME /var/www/html
EXPOSE 80
STOPSIGNAL SIGWINCH
ENTRYPOINT ["sh", "/usr/local/bin/entrypoint.sh"]
CMD ["apache2", "-D", "FOREGROUND"]
