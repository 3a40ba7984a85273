#!/bin/sh
# Starts the SSH and HTTP servers. The host key is generated once and stored with the repositories.
set -eu
keys=/srv/git/.forge
install -d -o git -g git /srv/git
install -d -m 755 "$keys" /run/sshd /run/forge
[ -e "$keys/host" ] || ssh-keygen -q -t ed25519 -N '' -C "$SITE" -f "$keys/host"
touch "$keys/authorized_keys"

# Write the users and their hashed passwords to the htpasswd file.
while IFS=: read -r name password; do
  [ -z "$name" ] || printf '%s' "$password" | htpasswd -niB "$name"
done < /run/secrets/users > /run/forge/htpasswd

sed "s|SITE|$SITE|g" /etc/forge/cgitrc > /etc/cgitrc
/usr/sbin/sshd -e -f /etc/forge/sshd_config
exec lighttpd -D -f /etc/forge/lighttpd.conf
