# A Docker host without covey, from which an app can be imported. It reuses the layers of a lab machine.
ARG MACHINE
FROM ${MACHINE}
RUN apt-get update && apt-get install -y --no-install-recommends openssh-server rsync \
 && rm -rf /var/lib/apt/lists/* /usr/local/bin/consul /usr/local/bin/consul-api \
 && useradd --create-home --groups docker --shell /bin/sh --password '*' deploy
COPY boot.sh /usr/local/lib/covey-lab/plain-boot.sh
ENTRYPOINT ["tini", "-g", "--", "sh", "/usr/local/lib/covey-lab/plain-boot.sh"]
