# Substitute for docker/compose-bin. Debian 13's compose is too old, so this one comes from forky.
FROM debian:trixie-slim AS unpacked
ARG ARCHIVE
RUN rm -f /etc/apt/sources.list /etc/apt/sources.list.d/* \
 && echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $ARCHIVE forky main" > /etc/apt/sources.list \
 && apt-get update && cd /tmp && apt-get download docker-compose && dpkg-deb -x docker-compose_*.deb files \
 && install files/usr/libexec/docker/cli-plugins/docker-compose /docker-compose && /docker-compose version \
 && rm -rf /tmp/* /var/lib/apt/lists/*

FROM scratch
COPY --from=unpacked /docker-compose /docker-compose
CMD ["/docker-compose"]
