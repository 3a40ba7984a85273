# Substitute for mariadb, with its user, variables and volume. It has no health check.
FROM debian:trixie-slim
RUN groupadd --system --gid 999 mysql \
 && useradd --system --uid 999 --gid 999 mysql \
 && apt-get update \
 && apt-get install -y --no-install-recommends mariadb-server-core mariadb-client-core \
 && rm -rf /var/lib/apt/lists/* \
 && install -d -o mysql -g mysql /var/lib/mysql /run/mysqld
ENV MARIADB_VERSION=11
COPY entrypoint.sh /usr/local/bin/entrypoint.sh
VOLUME /var/lib/mysql
EXPOSE 3306
ENTRYPOINT ["sh", "/usr/local/bin/entrypoint.sh"]
CMD ["mariadbd"]
