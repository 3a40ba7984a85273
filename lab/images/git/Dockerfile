# The lab's git server. Smart HTTP is read-only. SSH with the lab's key can also write.
FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends git openssh-server lighttpd iproute2 tini \
 && rm -rf /var/lib/apt/lists/* /etc/ssh/ssh_host_* \
 && useradd --create-home --home-dir /srv/git --shell /bin/sh git && passwd -d git && mkdir -p /run/sshd
COPY lighttpd.conf sshd_config /etc/covey-lab/
COPY boot.sh git-command git-publish /usr/local/bin/
RUN chmod 755 /usr/local/bin/boot.sh /usr/local/bin/git-command /usr/local/bin/git-publish
EXPOSE 80 22
ENTRYPOINT ["tini", "-g", "--", "boot.sh"]
