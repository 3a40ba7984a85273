FROM debian:trixie-slim
# The git branch of the Moodle release. From 5.1 on, the document root is the directory `public`.
ARG MOODLE=MOODLE_500_STABLE
RUN apt-get update \
 && apt-get install -y --no-install-recommends \
      apache2 ca-certificates curl ghostscript git libapache2-mod-php \
      php-curl php-gd php-intl php-mbstring php-pgsql php-soap php-xml php-zip \
 && rm -rf /var/lib/apt/lists/* \
 && git clone --quiet --depth 1 --branch "$MOODLE" https://github.com/moodle/moodle.git /var/www/moodle \
 && rm -rf /var/www/moodle/.git \
 && a2dissite 000-default
COPY moodle.ini /etc/php/8.4/apache2/conf.d/90-moodle.ini
COPY moodle.ini /etc/php/8.4/cli/conf.d/90-moodle.ini
COPY moodle.conf /etc/apache2/sites-enabled/moodle.conf
COPY config.php /var/www/moodle/config.php
COPY entrypoint.sh /usr/local/bin/entrypoint.sh
EXPOSE 80
# Graceful stop: Apache finishes in-flight requests.
STOPSIGNAL SIGWINCH
ENTRYPOINT ["sh", "/usr/local/bin/entrypoint.sh"]
CMD ["apache2", "-D", "FOREGROUND"]
