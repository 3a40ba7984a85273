FROM debian:trixie-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends \
      apache2-utils ca-certificates cgit curl git lighttpd openssh-server tini \
 && rm -rf /var/lib/apt/lists/* /etc/ssh/ssh_host_* \
 && useradd --home-dir /srv/git --shell /bin/sh git && passwd --delete git \
 && git config --system core.hooksPath /etc/forge/hooks \
 && git config --system safe.directory '*'
# ca.pem is the cluster's CA certificate. It is needed only to call covey's webhook.
COPY cgitrc lighttpd.conf sshd_config ca.pem* /etc/forge/
COPY post-receive /etc/forge/hooks/
COPY entrypoint.sh forge git-command /usr/local/bin/
RUN chmod 755 /etc/forge/hooks/post-receive /usr/local/bin/entrypoint.sh /usr/local/bin/forge /usr/local/bin/git-command
EXPOSE 8080 22
ENTRYPOINT ["tini", "-g", "--", "entrypoint.sh"]
