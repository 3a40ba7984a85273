FROM debian:trixie-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends caddy \
 && rm -rf /var/lib/apt/lists/*
# ca.pem is the cluster's CA certificate, which verifies the certificates of the nodes.
COPY Caddyfile ca.pem /etc/caddy/
EXPOSE 8080
CMD ["caddy", "run", "--config", "/etc/caddy/Caddyfile", "--adapter", "caddyfile"]
