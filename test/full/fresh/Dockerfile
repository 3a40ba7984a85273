# A machine as a hosting provider delivers it: Debian with SSH, and none of a node's software.
ARG DEBIAN
FROM debian:${DEBIAN}-slim
RUN apt-get update && apt-get install -y --no-install-recommends openssh-server \
 && rm -rf /var/lib/apt/lists/* /usr/sbin/policy-rc.d && mkdir -p /run/sshd
# Docker's package pulls in cgroupfs-mount, which mounts the cgroup controllers that the host has
# not mounted. That affects the entire kernel and breaks the resource accounting of every engine on
# the host. Docker's init script does the same unless fstab has a cgroup entry.
RUN printf 'Package: cgroupfs-mount\nPin: release *\nPin-Priority: -1\n' > /etc/apt/preferences.d/cgroups \
 && echo 'cgroup /sys/fs/cgroup cgroup noauto 0 0' >> /etc/fstab
COPY lib.sh boot.sh /usr/local/lib/fresh/
ENTRYPOINT ["sh", "/usr/local/lib/fresh/boot.sh"]
