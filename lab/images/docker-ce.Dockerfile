# A lab machine with Docker's own current packages, on Ubuntu or Debian. Its build context is machine/.
# A unit test checks that it differs from machine/Dockerfile only in its base and in Docker's packages.
ARG BASE
ARG CONSUL
FROM ${CONSUL} AS consul

FROM ${BASE}
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates curl \
 && . /etc/os-release && repository="https://download.docker.com/linux/$ID" && key=/usr/share/keyrings/docker.asc \
 && curl -fsSL --retry 3 -o "$key" "$repository/gpg" \
 && echo "deb [signed-by=$key] $repository $VERSION_CODENAME stable" > /etc/apt/sources.list.d/docker.list \
 && rm -rf /var/lib/apt/lists/*
# Ubuntu's image has a user with the ID 1000, which the first user of a test has on Debian.
RUN if id ubuntu > /dev/null 2>&1; then userdel ubuntu; fi
RUN apt-get update && apt-get install -y --no-install-recommends \
      docker-ce docker-ce-cli containerd.io docker-compose-plugin docker-buildx-plugin \
      iptables btrfs-progs git git-lfs jq openssl curl ca-certificates procps psmisc \
      iproute2 openssh-client dnsmasq-base e2fsprogs tini xz-utils \
 && rm -rf /var/lib/apt/lists/*
# The binary has this path in both the official Consul image and the lab's substitute.
COPY --from=consul /bin/consul /usr/local/lib/covey-lab/consul
COPY *.sh /usr/local/lib/covey-lab/
RUN cd /usr/local/lib/covey-lab && chmod +x consul.sh consul-api.sh \
 && ln -s "$PWD/consul.sh" /usr/local/bin/consul && ln -s "$PWD/consul-api.sh" /usr/local/bin/consul-api
STOPSIGNAL SIGTERM
ENTRYPOINT ["tini", "-g", "--", "sh", "/usr/local/lib/covey-lab/boot.sh"]
