# Knot, an authoritative DNS server. lab/dns-server.ts passes its files in the environment.
FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends knot knot-dnsutils && rm -rf /var/lib/apt/lists/* \
 && mkdir /dns
WORKDIR /dns
ENTRYPOINT ["sh", "-c", "printenv CONFIG > knot.conf && printenv ZONE > zone && rm -f knot.pid && exec knotd -c knot.conf"]
