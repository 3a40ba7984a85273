#!/bin/sh
# Removes covey from this machine. `covey cluster uninstall` runs it as root. It is safe to run again.
#
#   sh uninstall.sh --stop-apps     only stop the apps and remove their containers
#   sh uninstall.sh --keep-data     remove everything except the volumes, snapshots and release directories
#   sh uninstall.sh --delete-data   remove those too
set -eu
export LC_ALL=C
store=/var/lib/buttervolume
say() { printf 'install: %s\n' "$*"; }
die() {
  printf '%s\n' "$*" >&2
  exit 1
}
each() { xargs --no-run-if-empty "$@" > /dev/null; }
remove_if_empty() { for path in "$@"; do [ ! -d "$path" ] || mountpoint -q "$path" || rmdir --ignore-fail-on-non-empty "$path"; done; }

mode=${1-}
case $mode in --stop-apps | --keep-data | --delete-data) ;; *) die 'Usage: uninstall.sh --stop-apps|--keep-data|--delete-data' ;; esac
[ "$(id -u)" = 0 ] || die 'This script must run as root.'
# This directory is removed last. Without it, the store and /deploy may belong to other software.
[ -d /etc/covey ] || exit 0
exec 9> /run/covey-install.lock
flock 9

# is_release PATH: /deploy may also have other directories. A release has a pinned compose file, or the
# hash of an app or a generated deploy ID in its name.
is_release() {
  case $1 in /deploy/?*) name=${1#/deploy/} && name=${name%%/*} ;; *) return 1 ;; esac
  [ -e "/deploy/$name/covey.compose.yml" ] || printf '%s\n' "$name" | grep -qE '[.][0-9a-f]{5}[@-].|.[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$'
}
# The apps' Compose projects. They are saved because their containers are removed before their networks and volumes.
projects=/etc/covey/uninstalled-projects
of_projects() { sort -u $projects | while read -r project; do docker "$@" --quiet --filter "label=com.docker.compose.project=$project"; done; }

stop_apps() {
  docker ps --all --quiet --filter 'name=^covey-scrub$' | each docker rm --force
  docker ps --all --format '{{.Label "com.docker.compose.project"}} {{.Label "com.docker.compose.project.working_dir"}}' |
    while read -r project directory; do ! is_release "$directory" || echo "$project"; done >> $projects
  # Such a container would keep writing to the store after it is unmounted.
  others=$(docker ps --quiet | xargs --no-run-if-empty docker inspect --format '{{.Name}} {{index .Config.Labels "com.docker.compose.project"}} {{json .Mounts}}' |
    grep -F -e "\"Source\":\"$store/" -e '"Driver":"anybox/buttervolume' |
    while read -r name project _; do grep -qxF -e "$project" $projects || echo "${name#/}"; done | xargs)
  [ -z "$others" ] || die "These containers use the volume store, but belong to no app: $others. Stop them, then run the command again."
  of_projects ps | each docker stop
  # Anonymous volumes can be attributed to an app only while its containers exist.
  of_projects ps --all | xargs --no-run-if-empty docker inspect --format '{{range .Mounts}}{{println .Name}}{{end}}' |
    sed -n -E '/^[0-9a-f]{64}$/p' >> $projects.volumes
  of_projects ps --all | each docker rm --force
}

remove_docker_objects() {
  if [ "$mode" = --delete-data ]; then
    of_projects volume ls --filter driver=local | each docker volume rm
    sort -u $projects.volumes | each docker volume rm --force
  fi
  docker ps --quiet --filter label=com.docker.compose.project=covey | each docker stop
  docker ps --all --quiet --filter label=com.docker.compose.project=covey | each docker rm --force --volumes
  docker ps --all --quiet --filter 'name=^covey-(scrub$|port-forward-|relay-|network-|rename-|proof-)' | each docker rm --force
  docker volume rm --force covey_consul covey_caddy-config covey_caddy-data > /dev/null
  tenant_networks=$(docker network ls --quiet | xargs docker network inspect --format '{{.Name}} {{index .Options "com.docker.network.bridge.name"}}' |
    awk '$1 == "cluster_default" || $2 ~ /^cvt-/ { print $1 }')
  for network in $(of_projects network ls) $tenant_networks; do
    docker network rm "$network" > /dev/null || say "Kept the network $network, which another container uses"
  done
  services=$(sed -n 's/^ *image: //p' /opt/covey/docker-compose.yml 2> /dev/null) || services=covey/peer:latest
  for reference in $services 'covey-kept/*' 'covey-import/*'; do
    for image in $(docker image ls --format '{{.Repository}}:{{.Tag}}' "$reference"); do
      docker image rm "$image" > /dev/null || say "Kept the image $image, which another container uses"
    done
  done
  for label in covey.made-of $(sort -u $projects | sed 's/^/com.docker.compose.project=/'); do
    docker image prune --all --force --filter "label=$label" > /dev/null
  done
}

# The peer adds these for published ports, and for the ports of protected sites on the host network.
remove_port_rules() {
  for family in iptables ip6tables; do
    program=$family-nft
    $program --wait --table mangle --list-rules INPUT > /dev/null 2>&1 || program=$family-legacy
    for jump in 'PREROUTING -j COVEY-REPLIES' 'INPUT -j COVEY-CLOSED'; do
      # shellcheck disable=SC2086
      $program --wait --table mangle --delete $jump 2> /dev/null || continue
      $program --wait --table mangle --flush "${jump##* }"
      $program --wait --table mangle --delete-chain "${jump##* }"
    done
  done
  while ip -4 rule delete fwmark 0x10000000/0x10000000 2> /dev/null; do :; done
  # The routes exist only if an app has published a port.
  for route in 'local default table 7700' 'local 192.88.99.98' 'local 192.88.99.99'; do
    # shellcheck disable=SC2086
    ip -4 route delete $route dev lo 2> /dev/null || true
  done
}

remove_units() {
  [ -d /run/systemd/system ] || return 0
  for unit in covey-watchdog.service covey-priorities.service covey-lifecycle.service covey-os-updates.timer covey-os-updates.service; do
    [ -e /etc/systemd/system/$unit ] || continue
    systemctl disable --quiet --now $unit
    rm -rf /etc/systemd/system/$unit /etc/systemd/system/$unit.d
  done
  drop_ins=/etc/systemd/system/docker.service.d
  rm -f $drop_ins/covey.conf
  remove_if_empty $drop_ins
}

# A store that the operator has mounted stays mounted, and only covey's directories in it are deleted.
empty_store() {
  [ "$(stat -f -c %T $store)" = btrfs ] || return 0
  for directory in volumes snapshots backups copies; do
    [ -d $store/$directory ] || continue
    # The root of every subvolume has inode 256.
    find $store/$directory -depth -type d -inum 256 -print0 | each -0 btrfs subvolume delete
    rm -rf --one-file-system "${store:?}/$directory"
  done
}

remove_store() {
  file=$(sed -n 's/^STORE_FILE=//p' /etc/covey/node.env 2> /dev/null) || file=''
  file=${file:-/var/lib/buttervolume.img}
  device=$(findmnt -n -o SOURCE --mountpoint $store) || device=''
  if [ ! -f "$file" ] || { [ -n "$device" ] && [ "$device" != "$(losetup -n -O NAME -j "$file")" ]; }; then
    [ -d $store ] || return 0
    if [ "$mode" = --delete-data ]; then empty_store; else say "Kept the volumes and snapshots in $store"; fi
    return 0
  fi
  [ -z "$device" ] || umount $store || die "Cannot unmount $store. Stop the programs that use it, then run the command again."
  fstab=$(readlink -f /etc/fstab)
  cp -p "$fstab" "$fstab.new"
  awk -v file="$file" '$1 != file' "$fstab" > "$fstab.new"
  sync "$fstab.new"
  mv "$fstab.new" "$fstab"
  if [ "$mode" = --delete-data ]; then rm "$file"; else say "Kept the volumes and snapshots in $file. To read them, run \`mount -o loop,ro $file /mnt\`."; fi
}

remove_releases() {
  [ -d /deploy ] || return 0
  if [ "$mode" = --delete-data ]; then
    rm -rf --one-file-system /deploy/.past /deploy/.written /deploy/.pushed
    find /deploy/ -mindepth 1 -maxdepth 1 | while read -r path; do ! is_release "$path" || rm -rf --one-file-system "$path"; done
  fi
  remove_if_empty /deploy
  [ ! -d /deploy ] || say 'Kept the files in /deploy'
}

# Docker is removed only if the installer added it and nothing else uses it. /var/lib/docker always stays.
remove_docker() {
  packages=$(grep -E '^(docker|containerd|runc)' /etc/covey/installed-packages 2> /dev/null) || packages=''
  if ! echo "$packages" | grep -qx docker.io || [ -n "$(docker ps --all --quiet)" ]; then
    say "Kept Docker. Until it is restarted, \`docker volume\` waits for covey's volume driver."
    return 0
  fi
  [ ! -d /run/systemd/system ] || systemctl stop docker.socket docker.service
  # Unlike apt, dpkg never removes the packages that depend on these.
  # shellcheck disable=SC2086
  DEBIAN_FRONTEND=noninteractive dpkg --remove $packages || say 'Kept some packages of Docker. Remove them with apt.'
  rm -f /usr/local/lib/docker/cli-plugins/docker-compose
}

remove_files() {
  ! cmp -s /srv/index.html /opt/covey/node/maintenance.html || rm /srv/index.html
  if [ -e /opt/covey/.made-of ]; then rm -rf /opt/covey; elif [ -d /opt/covey ]; then say 'Kept the clone in /opt/covey'; fi
  rm -f /usr/local/bin/covey /usr/local/sbin/covey-guard /usr/local/sbin/covey-lifecycle /usr/local/sbin/covey-os-updates \
    /usr/local/sbin/covey-priorities /var/log/covey-priorities.log \
    /usr/local/sbin/covey-watchdog /var/log/covey-watchdog.log /etc/molly-guard/run.d/20-covey /etc/docker/plugins/anybox/buttervolume:latest.json \
    /run/docker/plugins/anybox/buttervolume:latest.sock /var/log/covey-install.log /var/log/covey-update.log
  rm -rf --one-file-system /opt/covey.new /var/lib/covey /var/cache/covey /var/cache/covey-apt /run/covey /run/covey-secrets
  remove_if_empty /etc/molly-guard/run.d /etc/molly-guard /etc/docker/plugins/anybox /etc/docker/plugins $store
  [ ! -d /run/systemd/system ] || systemctl daemon-reload
  rm -rf /etc/covey /run/covey-install.lock /run/covey-rolling.lock
}

has_docker=''
if command -v docker > /dev/null; then
  docker info > /dev/null 2>&1 || die "Docker is not running, so covey's containers cannot be removed. Start it, then run the command again."
  has_docker=true
  stop_apps
fi
[ "$mode" != --stop-apps ] || exit 0
rm -f /etc/apt/apt.conf.d/20covey
[ ! -x /usr/local/sbin/covey-firewall ] || /usr/local/sbin/covey-firewall remove
remove_units
[ -z "$has_docker" ] || remove_docker_objects
remove_port_rules
remove_store
remove_releases
[ -z "$has_docker" ] || remove_docker
remove_files
