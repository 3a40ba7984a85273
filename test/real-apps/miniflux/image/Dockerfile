# Substitute for miniflux/miniflux, with its user and port. It has no volume and no health check.
FROM debian:trixie-slim
# The package is only unpacked, because its installation would set up a local database.
RUN apt-get update \
 && cd /tmp \
 && apt-get download miniflux \
 && dpkg-deb --extract miniflux_*.deb package \
 && mv package/usr/bin/miniflux /usr/bin/ \
 && rm -rf /var/lib/apt/lists/* /tmp/*
ENV LISTEN_ADDR=0.0.0.0:8080
USER 65534
EXPOSE 8080
CMD ["/usr/bin/miniflux"]
