#!/bin/sh
# Inspects a machine for `covey cluster` before it becomes a node. Changes nothing.
#
# Prints one fact per line as key=value. Some keys occur several times.
export LC_ALL=C
# Not every login has the directory of snaps in its PATH.
PATH=$PATH:/snap/bin
tell() { printf '%s=%s\n' "$1" "$(printf '%s' "$2" | tr '\n' ' ')"; }
setting() { sed -n "s/^$1=//p" /etc/covey/node.env 2> /dev/null; }

tell clock "$(date +%s)"
tell user "$(id -u)"
# shellcheck source=/dev/null
[ ! -r /etc/os-release ] || (
  . /etc/os-release
  tell system "${ID-}"
  tell like "${ID_LIKE-}"
  tell title "${PRETTY_NAME-}"
)
tell arch "$(uname -m)"
tell bootId "$(cat /proc/sys/kernel/random/boot_id)"
[ ! -d /run/systemd/system ] || tell systemd yes
tell host "$(uname -n)"
# Print the address that SSH connected to, then all local addresses.
tell asked "$(echo "${SSH_CONNECTION-}" | cut -d ' ' -f 3)"
awk '/32 host LOCAL/ && !seen[address]++ { print "address=" address } { address = $2 }' /proc/net/fib_trie
tell free "$(df -P -k /var/lib | awk 'NR == 2 { print $4 }')"
docker_root=$(sed -n 's/.*"data-root" *: *"\([^"]*\)".*/\1/p' /etc/docker/daemon.json 2> /dev/null)
for each in "${docker_root:-/var/lib/docker}" /var/lib/containerd; do
  [ ! -d "$each" ] || [ "$(stat -L -c %d "$each")" = "$(stat -L -c %d /var/lib)" ] ||
    tell imageDisk "$(df -P -k "$each" | awk 'NR == 2 { print $4 }') $each"
done
if grep -q btrfs /proc/filesystems || modprobe -n -q btrfs 2> /dev/null; then tell btrfs yes; else tell btrfs no; fi
if [ -e /var/lib/buttervolume.img ] || [ "$(stat -f -c %T /var/lib/buttervolume 2> /dev/null)" = btrfs ]; then tell store yes; fi

tell node "$(setting NAME)"
tell nodeAddress "$(setting ADDRESS)"
tell consul "$(setting CONSUL)"
# After an interrupted installation, Consul may still be running with the previous settings.
if read=$(docker exec covey-consul cat /tmp/settings 2> /dev/null) && [ "$read" = "$(cksum < /etc/covey/consul/node.json)" ]; then
  tell settled yes
fi
[ ! -r /etc/covey/tls/ca.pem ] || tell authority "$(tr -d '\n' < /etc/covey/tls/ca.pem | sha256sum | cut -d ' ' -f 1)"
[ ! -d /opt/covey ] || tell files "$(cat /opt/covey/.made-of 2> /dev/null || echo other)"
if command -v docker > /dev/null; then
  tell docker "$(docker --version)"
  case $(docker info --format '{{.DockerRootDir}} {{.SecurityOptions}}' 2> /dev/null) in
    /var/snap/*) tell dockerVariant snap ;;
    *name=userns*) tell dockerVariant userns-remap ;;
  esac
  docker ps --format 'container={{.Names}}' 2> /dev/null
  made_of='{{index .Config.Labels "covey.made-of"}}'
  tell image "$(docker image inspect --format "$made_of" covey/peer:latest 2> /dev/null)"
  tell running "$(docker container inspect --format "$made_of" covey-peer 2> /dev/null)"
fi
tell version "$({ docker exec covey-peer cat /app/package.json || cat /opt/covey/package.json; } 2> /dev/null |
  sed -n 's/^  "version": "\(.*\)",$/\1/p')"
# apt's locks matter only if install.sh has packages to install.
if ! { command -v mkfs.btrfs && command -v openssl && docker compose version; } > /dev/null 2>&1; then
  tell aptLock "$(lslocks --raw --noheadings --output PATH,COMMAND,PID 2> /dev/null |
    awk '$1 ~ "^/var/(lib/dpkg|lib/apt/lists|cache/apt/archives)/lock" { print $2 " (PID " $3 ")"; exit }')"
fi

# Print each listening port with its process. In these tables, state 0A (field 4) means listening,
# and field 10 is the inode of the socket that the process has open.
cat /proc/net/tcp /proc/net/tcp6 2> /dev/null | awk '$4 == "0A" { n = split($2, at, ":"); print at[n], $10 }' | sort -u |
  while read -r port socket; do
    open=$(find /proc/[0-9]*/fd -lname "socket:\[$socket\]" 2> /dev/null | head -n 1)
    process=${open#/proc/}
    tell listens "$((0x$port)) $(cat "/proc/${process%%/*}/comm" 2> /dev/null)"
  done
