# Pebble, the ACME server that Let's Encrypt provides for testing clients.
FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends pebble && rm -rf /var/lib/apt/lists/*
USER nobody
EXPOSE 14000 15000
ENTRYPOINT ["pebble"]
