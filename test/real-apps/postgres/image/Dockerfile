# Substitute for postgres, with its user, variables, locale, volume and stop signal. Each Debian
# release has one major version.
ARG BASE=debian:trixie-slim
FROM $BASE
ARG MAJOR=17
ARG EXTENSIONS=
RUN groupadd --system --gid 999 postgres \
 && useradd --system --uid 999 --gid 999 --home-dir /var/lib/postgresql postgres \
 && apt-get update \
 && apt-get install -y --no-install-recommends postgresql-$MAJOR locales $EXTENSIONS \
 && localedef -i en_US -f UTF-8 en_US.UTF-8 \
 && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/* \
 && echo "listen_addresses = '*'" >> /usr/share/postgresql/$MAJOR/postgresql.conf.sample \
 && install -d -o postgres -g postgres -m 3777 /var/run/postgresql
ARG DATA=/var/lib/postgresql/data
ARG VOLUME=$DATA
RUN install -d -o postgres -g postgres -m 1777 $VOLUME
ENV PATH=/usr/lib/postgresql/$MAJOR/bin:$PATH PG_MAJOR=$MAJOR PGDATA=$DATA LANG=en_US.utf8
COPY entrypoint.sh /usr/local/bin/docker-entrypoint.sh
VOLUME $VOLUME
EXPOSE 5432
STOPSIGNAL SIGINT
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["postgres"]
