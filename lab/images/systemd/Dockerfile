# A server as a hosting provider delivers it: systemd, SSH, a user with sudo, and none of a node's software.
ARG DEBIAN
FROM debian:${DEBIAN}-slim AS server
RUN apt-get update && apt-get install -y --no-install-recommends \
      ca-certificates curl dbus iproute2 openssh-server procps sudo systemd-sysv \
 && rm -rf /var/lib/apt/lists/* /usr/sbin/policy-rc.d /var/lib/dbus/machine-id && : > /etc/machine-id \
 && useradd --create-home --shell /bin/bash --password '*' admin \
 && echo 'admin ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/admin \
 && systemctl enable systemd-networkd \
 && systemctl mask apt-daily.timer apt-daily-upgrade.timer console-getty.service
# There is no udev that would create the devices for the volume store.
RUN { echo 'c /dev/loop-control 0660 root root - 10:237'; echo 'c /dev/btrfs-control 0660 root root - 10:234'; \
      for i in $(seq 0 127); do echo "b /dev/loop$i 0660 root root - 7:$i"; done; } > /etc/tmpfiles.d/lab.conf

# The container acts as the server's hardware. Its disk is a volume, because Docker cannot store images on an overlay.
FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends dnsmasq-base iproute2 nftables procps systemd-container tini \
 && rm -rf /var/lib/apt/lists/*
COPY --from=server / /server
VOLUME /server
COPY boot.sh cloud.sh enter.sh /usr/local/lib/covey-lab/
ENTRYPOINT ["tini", "--", "sh", "/usr/local/lib/covey-lab/boot.sh"]
