# The registry from which the systemd machines pull images instead of Docker Hub.
FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends docker-registry && rm -rf /var/lib/apt/lists/* \
 && printf 'version: 0.1\nstorage: { filesystem: { rootdirectory: /srv } }\nhttp: { addr: ":5000" }\n' > /etc/registry.yml
ENTRYPOINT ["docker-registry", "serve", "/etc/registry.yml"]
