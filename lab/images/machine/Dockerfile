# A lab machine: a Docker host with the tools that an operator has on a node.
ARG CONSUL
ARG DEBIAN=trixie
FROM ${CONSUL} AS consul

FROM debian:${DEBIAN}-slim
RUN apt-get update && apt-get install -y --no-install-recommends \
      docker.io docker-cli docker-compose docker-buildx iptables btrfs-progs git git-lfs jq openssl curl ca-certificates procps psmisc \
      iproute2 openssh-client dnsmasq-base e2fsprogs tini xz-utils \
 && rm -rf /var/lib/apt/lists/*
# The binary has this path in both the official Consul image and the lab's substitute.
COPY --from=consul /bin/consul /usr/local/lib/covey-lab/consul
COPY *.sh /usr/local/lib/covey-lab/
RUN cd /usr/local/lib/covey-lab && chmod +x consul.sh consul-api.sh \
 && ln -s "$PWD/consul.sh" /usr/local/bin/consul && ln -s "$PWD/consul-api.sh" /usr/local/bin/consul-api
STOPSIGNAL SIGTERM
ENTRYPOINT ["tini", "-g", "--", "sh", "/usr/local/lib/covey-lab/boot.sh"]
