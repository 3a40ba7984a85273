# Substitute for wordpress: the image of examples/wordpress, changed to serve from a VOLUME.
FROM covey-lab/wordpress-example
RUN sed -i -e 's|/usr/share/wordpress|/var/www/html|' -e 's|/var/lib/wordpress|/var/www/html|' \
      /etc/apache2/sites-enabled/wordpress.conf \
 && rm /var/www/html/index.html
COPY install.sh /usr/local/bin/install.sh
COPY settings.php /tmp/settings.php
RUN tail -n +2 /tmp/settings.php >> /etc/wordpress/config-default.php
VOLUME /var/www/html
ENTRYPOINT ["sh", "/usr/local/bin/install.sh"]
CMD ["apache2", "-D", "FOREGROUND"]
