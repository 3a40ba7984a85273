#!/bin/sh
# Prepares this host as a node of a covey cluster. Run it as root. It is safe to run again: it only
# changes files and settings that are missing or differ. On Debian and Ubuntu it also installs
# Docker, the Compose plugin and btrfs-progs if they are missing.
#
#   node/install.sh --name node1 --address 10.0.0.1 --join 10.0.0.2,10.0.0.3 --expect 3 --encrypt "$(openssl rand -base64 32)"
#
#   --name NAME         set the name of the node in the cluster (default: the hostname)
#   --address IP        set the address at which the other nodes reach this node
#   --interface NAME    use the first IPv4 address of this interface instead of --address
#   --public-address IP set the address at which clients reach this node, unless covey.yml already
#                       has `publicAddresses`
#   --join IP,IP,...    join the nodes at these addresses
#   --expect N          wait for N nodes before electing the first Consul leader (default: 1)
#   --encrypt KEY       encrypt Consul's gossip with this key, and derive Consul's token and
#                       certificates from it. Use the same 32 random bytes in base64 on every
#                       node. To hide the key from other accounts, set COVEY_ENCRYPT instead
#   --consul closed|open
#                       allow only nodes and token holders to access Consul (closed), or anyone
#                       who can reach its ports (open). An existing node keeps its setting
#                       (default: the same as the nodes to join, otherwise closed)
#   --bundle FILE       read the settings above and the certificates from a file that
#                       `covey cluster ca bundle` created. Later options override the file
#   --zone NAME         set the node's failure zone, such as a rack or a data center
#   --witness           make the node a witness, which votes in Consul but gets no apps and no
#                       traffic. The default size of its volume store is 256M
#   --start             build the peer image if it is missing, and start the node's services
#   --certificates acme|internal
#                       choose the issuer of site certificates (default: acme)
#   --insecure          disable TLS between peers, for a single-node development cluster
#   --store-file PATH   create the volume store in this file if /var/lib/buttervolume is not on
#                       BTRFS (default: /var/lib/buttervolume.img)
#   --store-size SIZE   set the size of that file, which is allocated immediately
#                       (default: 70% of the free space beyond 6G for Docker, from 2G to 50G)
#   --storage-only      set up only the directories and the volume store, without Docker
#   --packages-only     only install the missing packages and pull the images of the services
#   --image-only        only build the peer image
#   --drained           if HAProxy is replaced, close its ports and let its requests finish first
#   --skip-versions     replace a peer that is older than the previous release. This is only for
#                       upgrading all nodes at once, with downtime
#
# The settings are saved in /etc/covey, so later runs do not need them again.
set -eu

here=$(CDPATH='' cd -- "$(dirname -- "$0")" && pwd)
etc=/etc/covey
store=/var/lib/buttervolume
say() { printf 'install: %s\n' "$*"; }
die() {
  printf 'install: %s\n' "$*" >&2
  exit 1
}

NAME='' ADDRESS='' INTERFACE='' JOIN='' EXPECT='' ENCRYPT='' CONSUL='' GOSSIP='' CERTIFICATES='' INSECURE='' STORE_FILE='' STORE_SIZE='' SUBNET=''
storage_only='' packages_only='' image_only='' drained='' skips_versions='' start='' bundle='' join_only='' zone='' witness='' public_address=''
# Read a bundle. It contains the settings, followed by each file under a line `== NAME`.
setting() { sed -n "/^== /q; s/^$1=//p" "$bundle" | head -n 1; }
part() { awk -v head="== $1" '/^== / { on = ($0 == head); next } on' "$bundle"; }
[ "$(id -u)" = 0 ] || die 'This script must run as root.'
# shellcheck source=/dev/null
[ ! -e $etc/node.env ] || . $etc/node.env
[ -z "$NAME" ] || CONSUL=${CONSUL:-open}
before=$ENCRYPT
while [ $# -gt 0 ]; do
  case $1 in
    --insecure) INSECURE=true ;;
    --storage-only) storage_only=true ;;
    --packages-only) packages_only=true ;;
    --image-only) image_only=true ;;
    --drained) drained=true ;;
    --skip-versions) skips_versions=true ;;
    --start) start=true ;;
    --witness) witness=true ;;
    --help | -h)
      sed -n '2,/^set /{/^#/s/^# \{0,1\}//p}' "$0"
      exit 0
      ;;
    --*)
      [ $# -ge 2 ] || die "Option \`$1\` requires a value. See \`--help\`."
      case $1 in
        --bundle)
          bundle=$2
          [ -r "$bundle" ] && [ -n "$(part node.key)" ] || die "$bundle is not a readable join bundle. Create one with \`covey cluster ca bundle\`."
          NAME=$(setting NAME) ADDRESS=$(setting ADDRESS) JOIN=$(setting JOIN) EXPECT=$(setting EXPECT)
          ENCRYPT=$(setting ENCRYPT) CERTIFICATES=$(setting CERTIFICATES) SUBNET=$(setting SUBNET)
          join_only=${JOIN:+true}
          # A bundle can only close Consul. An open one may have been created before its cluster was
          # closed.
          [ "$(setting CONSUL)" != closed ] || CONSUL=closed
          ;;
        --name) NAME=$2 ;;
        --zone)
          zone=$2
          case $zone in '' | [!A-Za-z0-9]* | *[!A-Za-z0-9] | *[!A-Za-z0-9._-]*) zone='' ;; esac
          [ -n "$zone" ] && [ ${#zone} -le 63 ] ||
            die '`--zone` must be 1 to 63 letters, digits, ".", "_" and "-", with a letter or digit at both ends.'
          ;;
        --address) ADDRESS=$2 ;;
        --public-address)
          public_address=$2
          octet='(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])'
          printf '%s' "$2" | grep -Eqzx "$octet(\\.$octet){3}" || die '`--public-address` must be an IPv4 address.'
          ;;
        --interface) INTERFACE=$2 ;;
        --join) JOIN=$2 ;;
        --expect) EXPECT=$2 join_only='' ;;
        --encrypt) ENCRYPT=$2 ;;
        --consul) CONSUL=$2 ;;
        --certificates) CERTIFICATES=$2 ;;
        --store-file) STORE_FILE=$2 ;;
        --store-size) STORE_SIZE=$2 ;;
        *) die "Unknown option \`$1\`. See \`--help\`." ;;
      esac
      shift
      ;;
    *) die "Unexpected argument \`$1\`. See \`--help\`." ;;
  esac
  shift
done
ENCRYPT=${ENCRYPT:-${COVEY_ENCRYPT-}}
[ -z "$witness" ] || STORE_SIZE=${STORE_SIZE:-256M}
for value in "$NAME" "$ADDRESS" "$INTERFACE" "$JOIN" "$EXPECT" "$ENCRYPT" "$CONSUL" "$GOSSIP" "$CERTIFICATES" "$INSECURE" "$STORE_FILE" "$STORE_SIZE" "$SUBNET"; do
  case $value in
    *[!A-Za-z0-9._:,/+=-]*) die "Invalid value \"$value\". Use only letters, digits and these characters: . _ : , / + = -" ;;
  esac
done
case $CERTIFICATES in '' | acme | internal) ;; *) die '`--certificates` must be acme or internal.' ;; esac
case $CONSUL in '' | open | closed | ready | eager) ;; *) die '`--consul` must be closed or open. To close an open cluster, use ready, then eager, then closed (see docs/guides/secure-consul.md).' ;; esac
case $EXPECT in *[!0-9]*) die '`--expect` must be a number.' ;; esac
# A joining node that elects itself as the leader would be rejected by the others.
if [ -n "$JOIN" ] && [ "${EXPECT:-1}" -lt 2 ]; then
  die '`--join` requires `--expect N`. Use the same number, 2 or more, on every node.'
fi

# write FILE MODE < content: replaces the file atomically, but only if the content differs.
write() {
  cat > "$1.new"
  chmod "$2" "$1.new"
  if cmp -s "$1.new" "$1"; then
    rm "$1.new"
  else
    mv "$1.new" "$1"
    say "Wrote $1"
  fi
}

# The node's services cannot run on these kinds of Docker. inspect.sh has the same test.
check_docker() {
  case $(PATH=$PATH:/snap/bin docker info --format '{{.DockerRootDir}} {{.SecurityOptions}}' 2> /dev/null) in
    /var/snap/*) die "Docker is installed as a snap, which cannot read covey's files. Move its containers to Docker from apt first." ;;
    *name=userns*) die "Docker uses userns-remap, which forbids the host network that covey's services need. Use another machine." ;;
  esac
}

# The previous release, as in src/lib/peer-versions.ts. The other nodes run the version that is
# replaced here, and the new peer could not work with an older one.
oldest=0.5.0
check_version() {
  running=$(docker exec covey-peer cat /app/package.json 2> /dev/null | sed -n 's/^  "version": "\(.*\)",$/\1/p')
  [ -z "$running" ] || printf '%s\n' $oldest "$running" | sort -C -V ||
    die "This node runs covey $running, but this version can only replace $oldest or later. Nothing was changed. Upgrade all nodes to $oldest first, one release at a time: check out the next release, and run its installer (docs/guides/upgrades.md)."
}

folders() {
  # Restrict access, because releases contain passwords and the peer's state contains the apps'
  # data. Containers can still read their mounts, whatever the mode of a parent directory. An
  # existing directory keeps its mode, and `covey node doctor` reports if other users can access it.
  for each in /deploy /var/lib/covey; do [ -e "$each" ] || mkdir -m 700 "$each"; done
  mkdir -p $etc/tls $etc/ssh $etc/docker $etc/consul/cluster $etc/acme /run/covey /run/docker/plugins /var/lib/covey/haproxy /var/lib/covey/caddy \
    $store /deploy /srv
  chmod 700 $etc/tls $etc/ssh $etc/docker $etc/consul
}

certificates() {
  for file in ca.pem node.pem; do part $file | write $etc/tls/$file 644; done
  part node.key | write $etc/tls/node.key 600
}

# Installs the missing programs from the system's packages. Installed programs are kept, whatever
# their source.
packages() {
  command -v apt-get > /dev/null || return 0
  set --
  command -v mkfs.btrfs > /dev/null || set -- btrfs-progs
  command -v openssl > /dev/null || set -- "$@" openssl
  if ! command -v docker > /dev/null; then
    set -- "$@" docker.io iptables ca-certificates
    # On BTRFS, Docker 20.10 defaults to its btrfs driver, whose images the peer cannot send to other nodes.
    if [ "$(stat -f -c %T /var/lib)" = btrfs ] && [ ! -e /var/lib/docker ] && [ ! -e /etc/docker/daemon.json ]; then
      mkdir -p /etc/docker
      echo '{ "storage-driver": "overlay2" }' | write /etc/docker/daemon.json 644
    fi
    # If the kernel has AppArmor, Docker cannot start containers without its parser.
    [ ! -e /sys/module/apparmor ] || command -v apparmor_parser > /dev/null || set -- "$@" apparmor
  fi
  docker compose version > /dev/null 2>&1 || set -- "$@" compose
  [ $# -gt 0 ] || return 0
  # An unavailable package list, such as a third party's, must not block packages from the other
  # lists.
  update_lists || say 'Cannot update all package lists. Continuing with the available lists.'
  to_install=''
  for package in "$@"; do
    case $package in
      # The package has three possible names. Debian 12's version is too old, so the function
      # `compose` below installs another one.
      compose) to_install="$to_install $(offered docker-compose-plugin docker-compose-v2 docker-compose)" ;;
      # Since Debian 13, the Docker CLI is a separate package.
      docker.io) to_install="$to_install docker.io $(offered docker-cli)" ;;
      *) to_install="$to_install $package" ;;
    esac
  done
  # shellcheck disable=SC2086
  set -- $to_install
  [ $# -gt 0 ] || return 0
  say "Installing $*"
  installed_packages > $etc/packages-before
  # Some of these conflict with another Docker installation. --no-remove protects that one and its
  # containers.
  apt install -q -y --no-install-recommends --no-remove "$@"
  # uninstall.sh removes Docker only if it is in this list.
  installed_packages | comm -13 $etc/packages-before - >> $etc/installed-packages
  rm $etc/packages-before
}
installed_packages() { dpkg-query --show --showformat '${db:Status-Status} ${Package}\n' | sed -n 's/^installed //p' | sort; }
# Waits for an installation that is already running, which is common just after boot.
apt() { DEBIAN_FRONTEND=noninteractive LC_ALL=C apt-get -o DPkg::Lock::Timeout=300 "$@" < /dev/null; }
# DPkg::Lock::Timeout does not cover the lock of the package lists, so this polls it for up to 5 minutes.
update_lists() {
  tries=0
  until output=$(apt update -q 2>&1); do
    tries=$((tries + 1))
    case $output in
      *'Could not get lock'*) [ $tries -gt 150 ] || { sleep 2 && continue; } ;;
    esac
    printf '%s\n' "$output" >&2
    return 1
  done
  printf '%s\n' "$output"
}
# offered PACKAGE...: prints the first package that is installable in version 2 or later.
offered() {
  for each in "$@"; do
    case $(LC_ALL=C apt-cache policy "$each" | sed -n 's/^  Candidate: //p') in
      '' | '(none)' | 0.* | 1.*) ;;
      *)
        echo "$each"
        return
        ;;
    esac
  done
}

is_btrfs() { [ "$(stat -f -c %T $store)" = btrfs ]; }

# Creates a BTRFS file system in a fully allocated file. In a sparse file, BTRFS would become
# read-only when the underlying disk fills up.
make_store() {
  rm -f "$1.new"
  free=$(df -P -B 1 "$(dirname "$1")" | awk 'NR == 2 { print $4 }')
  gib=$((1024 * 1024 * 1024))
  if [ -n "$STORE_SIZE" ]; then
    truncate -s "$STORE_SIZE" "$1.new"
    size=$(stat -c %s "$1.new")
  else
    # Docker's images get a fixed amount first. The preflight checks of `covey cluster` use the same.
    size=$(((free - 6 * gib) / 10 * 7))
    [ $size -ge $((2 * gib)) ] || size=$((2 * gib))
    [ $size -le $((free / 10 * 7)) ] || size=$((free / 10 * 7))
    [ $size -lt $((50 * gib)) ] || size=$((50 * gib))
    truncate -s $size "$1.new"
  fi
  chmod 600 "$1.new"
  if [ "$size" -gt "$free" ] || [ "$size" -lt $((gib / 4)) ]; then
    rm "$1.new"
    die "Cannot create a volume store of ${STORE_SIZE:-256M or more} in $1: the disk has $((free / 1024 / 1024)) MiB free, and the minimum size is 256M. Free disk space, or change \`--store-size\` or \`--store-file\`."
  fi
  # With one copy of the metadata, a damaged block can lose the whole store. Smaller nodes limit extended
  # attributes, so `btrfs receive` would reject the snapshots of other stores.
  mkfs.btrfs -q --metadata dup "$1.new"
  # fallocate preserves the data that is already written. Not every file system supports it.
  if ! problem=$(LC_ALL=C fallocate -l "$size" "$1.new" 2>&1); then
    case $problem in
      *'not supported'*) say "$1 stays sparse because its file system cannot preallocate space. Do not let its disk fill up, or BTRFS becomes read-only." ;;
      *)
        rm "$1.new" # Release the space that was already allocated.
        die "Cannot create a volume store of $((size / 1024 / 1024)) MiB in $1: $problem. Free disk space, or change \`--store-size\` or \`--store-file\`."
        ;;
    esac
  fi
  mv "$1.new" "$1"
  say "Created a BTRFS volume store of $((size / 1024 / 1024)) MiB in $1"
}

# nosuid and nodev keep files in an app's volume from acting as setuid programs or devices on the
# host. nodiscard keeps a fully allocated store from releasing the space of deleted files.
store_options() {
  if [ "$(unallocated "$1")" -le 0 ]; then echo loop,noatime,nosuid,nodev,nodiscard; else echo loop,noatime,nosuid,nodev; fi
}

# unallocated FILE: prints the file's size minus the bytes that it occupies on disk.
unallocated() {
  # shellcheck disable=SC2046
  set -- $(stat -L -c '%b %B %s' "$1")
  echo $(($3 - $1 * $2))
}

# An awk condition for the store's entry in /etc/fstab, and that entry's device or file.
fstab_entry="\$1 !~ /^#/ && (\$2 == \"$store\" || \$2 == \"$store/\")"
fstab_source() { [ ! -e /etc/fstab ] || awk "$fstab_entry { print \$1; exit }" /etc/fstab; }

# The weekly fstrim.timer trims every entry of /etc/fstab, also with nodiscard, which makes the store's file sparse. Excludes the
# store, and allocates the file again unless that leaves less than 15 % of the disk free, at which `covey node doctor` warns.
keep_allocated() {
  file=$(fstab_source)
  [ -f "$file" ] || return 0
  missing=$(unallocated "$file")
  if [ "$missing" -gt 0 ]; then
    # shellcheck disable=SC2046
    set -- $(df -P -B 1 "$file" | awk 'NR == 2 { print $2, $4 }')
    if [ $(($2 - missing)) -lt $(($1 * 15 / 100)) ]; then
      say "$file is sparse, and its disk has no space for the missing $((missing / 1024 / 1024)) MiB. Free disk space, then run this script again."
      return 0
    fi
    if ! problem=$(LC_ALL=C fallocate -l "$(stat -L -c %s "$file")" "$file" 2>&1); then
      say "$file stays sparse, so BTRFS becomes read-only if its disk fills up: $problem"
      return 0
    fi
    say "Allocated the missing $((missing / 1024 / 1024)) MiB of $file"
  fi
  fstab=$(readlink -f /etc/fstab)
  updated=$(awk "$fstab_entry"' {
    if ($4 !~ /(^|,)nodiscard(,|$)/) $4 = $4 ",nodiscard"
    if ($4 !~ /(^|,)X-fstrim\.notrim(,|$)/) $4 = $4 ",X-fstrim.notrim"
  } { print }' "$fstab")
  printf '%s\n' "$updated" | write "$fstab" "$(stat -c %a "$fstab")"
  case $(findmnt -n -o OPTIONS --mountpoint $store) in *,discard*) mount -o remount,nodiscard $store ;; esac
}

# Sets up the volume store. Uses its directory directly if that is on BTRFS, and otherwise mounts a
# file through a loop device.
storage() {
  file=${STORE_FILE:-/var/lib/buttervolume.img}
  # Anyone who can read the file can read all volumes.
  [ ! -f "$file" ] || chmod 600 "$file"
  listed=$(fstab_source)
  if ! is_btrfs && [ -n "$listed" ]; then
    # The node has a store. A new, empty one must not be mounted in its place.
    mount $store && is_btrfs ||
      die "Cannot mount the volume store $listed on $store as BTRFS. Run \`dmesg\` to find the cause. Do not format the store. If it is permanently lost, remove its line from /etc/fstab."
    say "Mounted $listed on $store"
  elif ! is_btrfs; then
    command -v mkfs.btrfs > /dev/null || die "$store is not on BTRFS, and mkfs.btrfs is missing. Install btrfs-progs."
    if [ ! -e "$file" ]; then
      [ -z "$(ls -A $store)" ] || die "$store is not on BTRFS and is not empty. Move its files elsewhere, or mount a BTRFS file system there."
      make_store "$file"
    fi
    options=$(store_options "$file")
    mount -o "$options" "$file" $store
    is_btrfs || die "$store is not on BTRFS after mounting $file."
    say "Mounted $file on $store"
    if [ -d /run/systemd/system ]; then
      echo "$file $store btrfs $options,nofail,x-systemd.before=docker.service 0 0" >> /etc/fstab
      say "Added $store to /etc/fstab"
    fi
  fi
  keep_allocated
  # Make the mount shared, so that a later mount here also appears in the peer's container.
  mount --make-rshared $store 2> /dev/null || mount --make-rshared /
  [ -e $store/volumes ] || chmod 700 $store
  mkdir -p $store/volumes $store/snapshots
}

find_address() {
  if [ -z "$ADDRESS" ] && [ -n "$INTERFACE" ]; then
    ADDRESS=$(ip -4 -o address show dev "$INTERFACE" scope global | awk '{ sub("/.*", "", $4); print $4; exit }')
    [ -n "$ADDRESS" ] || die "Interface $INTERFACE has no IPv4 address. Specify another \`--interface\`, or use \`--address\`."
  fi
  [ -n "$ADDRESS" ] || die 'The address of this node is not set. Specify `--address` or `--interface`.'
}

# Prints the Consul mode of the nodes to join: closed, open, or nothing if none is reachable. The
# probe uses bash, because sh cannot open connections. A closed server drops the connection
# immediately, and an open one waits for more data. If any server is closed, all of them accept a
# closed node.
others() {
  found=''
  for other in $(echo "$JOIN" | tr , ' '); do
    # shellcheck disable=SC2016
    answer=$(timeout 5 bash -c 'exec 3<> "/dev/tcp/$0/8300" && printf "\001" >&3 || exit 1
      read -r -t 2 -N 1 <&3
      if [ $? -gt 128 ]; then echo open; else echo closed; fi' "$other" 2> /dev/null) || continue
    found=$answer
    [ "$found" != closed ] || break
  done
  echo "$found"
}

# Chooses the Consul mode if none was specified.
doors() {
  if [ -z "$CONSUL" ] && [ -n "$INSECURE" ]; then
    CONSUL=open
  elif [ -z "$CONSUL" ] && [ -z "$JOIN" ]; then
    CONSUL=closed
    ENCRYPT=${ENCRYPT:-$(openssl rand -base64 32)}
  elif [ -z "$CONSUL" ]; then
    CONSUL=$(others)
    # A recovered cluster always requires TLS, and the probe cannot detect whether it has ACLs.
    [ "$CONSUL" != closed ] ||
      say 'The nodes to join require TLS, so this node uses `--consul closed`. If `covey cluster recover` was run and their /etc/covey/node.env has CONSUL=open, run this script again with `--consul open`.'
    [ "$CONSUL" != closed ] || [ -n "$ENCRYPT" ] ||
      die 'The nodes to join require their Consul key. Specify `--encrypt KEY`, with the value of ENCRYPT from /etc/covey/node.env on one of them.'
    # No node is reachable. A bundle's cluster is open unless the bundle specifies otherwise.
    # Without a bundle, the other nodes are being set up together with this one.
    if [ -z "$CONSUL" ]; then
      if [ -n "$ENCRYPT" ] && [ -z "$bundle" ]; then CONSUL=closed; else CONSUL=open; fi
    fi
  fi
  [ "$CONSUL" = open ] || [ -n "$ENCRYPT" ] || die "\`--consul $CONSUL\` requires \`--encrypt KEY\`. Use the same key on every node."
  # If the cluster had no key, a node that has one must still accept unencrypted gossip from the
  # others.
  case $CONSUL in
    ready) [ -n "$before" ] || GOSSIP=plain ;;
    open | closed) GOSSIP='' ;;
  esac
}

settings() {
  NAME=${NAME:-$(hostname)}
  find_address
  doors
  write $etc/node.env 600 << END
NAME=$NAME
ADDRESS=$ADDRESS
JOIN=$JOIN
EXPECT=$EXPECT
ENCRYPT=$ENCRYPT
CONSUL=$CONSUL
GOSSIP=$GOSSIP
CERTIFICATES=$CERTIFICATES
INSECURE=$INSECURE
STORE_FILE=$STORE_FILE
STORE_SIZE=$STORE_SIZE
SUBNET=$SUBNET
END
  export NAME ADDRESS JOIN EXPECT ENCRYPT CONSUL GOSSIP
  consul=$(sh "$here/consul.sh" $etc/consul) || die 'Cannot generate the Consul configuration.'
  printf '%s\n' "$consul" | write $etc/consul/node.json 600
  # A bundle adds a node to an existing cluster. Two such nodes must not elect a leader between them while the others are off.
  # The peer maintains this file from then on.
  if [ -n "$join_only" ] && [ ! -e $etc/consul/cluster/join.json ]; then
    echo '{ "bootstrap_expect": 0 }' | write $etc/consul/cluster/join.json 644
  fi
  if [ ! -e $etc/covey.yml ]; then
    {
      echo '# Settings of the peer on this node; docs/reference/settings.md lists all of them.'
      echo "node: $NAME"
      echo "address: $ADDRESS"
      [ -z "$CERTIFICATES" ] || echo "certificates: $CERTIFICATES"
      [ -z "$INSECURE" ] || echo 'insecure: true'
    } | write $etc/covey.yml 600
  fi
  [ -z "$zone" ] || peer_setting zone "\"$zone\""
  [ -z "$witness" ] || peer_setting witness true
  [ -z "$public_address" ] || grep -Eq "^[\"']?publicAddresses[\"']? *:" $etc/covey.yml ||
    peer_setting publicAddresses "[$public_address]"
}

# peer_setting KEY VALUE: sets a top-level key in covey.yml, and keeps the other lines. The marker
# makes a later run restart the peer if this one is interrupted.
restart_marker=/run/covey/peer-settings-changed
peer_setting() {
  ! grep -qxF "$1: $2" $etc/covey.yml || return 0
  : > $restart_marker
  other_lines=$(sed "/^$1 *:/d" $etc/covey.yml)
  printf '%s\n' "$other_lines" "$1: $2" | write $etc/covey.yml 600
}

defaults() {
  write $etc/Caddyfile 644 < "$here/Caddyfile"
  [ -e /srv/index.html ] || write /srv/index.html 644 < "$here/maintenance.html"
  [ -e /var/lib/covey/haproxy/haproxy.cfg ] || write /var/lib/covey/haproxy/haproxy.cfg 644 < "$here/haproxy.cfg"
  [ -e /var/lib/covey/haproxy/domains.map ] || write /var/lib/covey/haproxy/domains.map 644 < /dev/null
  write /usr/local/bin/covey 755 < "$here/covey"
  guard
  # Until the peer's socket exists, Docker finds this placeholder driver, which fails immediately
  # with an explanation. Without it, a starting Docker Engine searches for the driver for 15 s
  # before it runs any container, and for another 15 s for the apps' containers. The peer provides
  # the driver, but it starts with those containers and waits for the engine.
  mkdir -p /etc/docker/plugins/anybox
  write /etc/docker/plugins/anybox/buttervolume:latest.json 644 < "$here/driver-absent.json"
}

# Installs the guard against restarts that would leave a service with too few members. It applies to
# apt, and to `reboot` if molly-guard is installed.
guard() {
  write /usr/local/sbin/covey-guard 755 < "$here/guard"
  mkdir -p /etc/molly-guard/run.d
  ln -sfn /usr/local/sbin/covey-guard /etc/molly-guard/run.d/20-covey
  [ -d /etc/apt/apt.conf.d ] || return 0
  write /etc/apt/apt.conf.d/20covey 644 << END
DPkg::Pre-Install-Pkgs { "[ ! -x /usr/local/sbin/covey-guard ] || /usr/local/sbin/covey-guard packages"; };
DPkg::Post-Invoke { "systemctl start --no-block covey-os-updates.service 2> /dev/null || true"; };
END
}

# Installs the units for the lease's watchdog, the priorities, a graceful shutdown and the count of security updates.
units() {
  for each in lifecycle os-updates priorities watchdog; do write /usr/local/sbin/covey-$each 755 < "$here/$each"; done
  [ ! -e /usr/local/sbin/covey-firewall ] || write /usr/local/sbin/covey-firewall 755 < "$here/firewall"
  if [ ! -d /run/systemd/system ]; then
    # A second instance exits at once. A running one restarts itself if its file has changed.
    for each in watchdog priorities; do
      (
        # This exempts the program from the OOM killer, which not every host allows.
        echo -1000 2> /dev/null > /proc/self/oom_score_adj || true
        setsid --fork /usr/local/sbin/covey-$each >> /var/log/covey-$each.log 2>&1 < /dev/null
      )
    done
    return 0
  fi
  for each in "$here"/systemd/*; do write "/etc/systemd/system/${each##*/}" 644 < "$each"; done
  mkdir -p /etc/systemd/system/docker.service.d
  write /etc/systemd/system/docker.service.d/covey.conf 644 < "$here/docker-stop.conf"
  # This also makes systemd order the store's new line in /etc/fstab.
  systemctl daemon-reload
  systemctl enable --quiet --now covey-watchdog.service covey-priorities.service covey-lifecycle.service covey-os-updates.timer
}

# Starts Docker if needed. The package normally does that, but not on a machine without an init
# system.
engine() {
  answers && return
  command -v docker > /dev/null || die 'Docker is not installed. Install it, then run this script again.'
  if [ -d /run/systemd/system ]; then
    systemctl enable --now docker || die 'Cannot start Docker. Run `journalctl -u docker` to find the cause.'
  elif ! service docker start; then
    # Docker's init script sets resource limits that may be forbidden in a container.
    setsid dockerd > /var/log/docker.log 2>&1 < /dev/null &
  fi
  tries=0
  until answers; do
    tries=$((tries + 1))
    [ $tries -le 240 ] || die 'Docker Engine is not responding. Check /var/log/docker.log or run `journalctl -u docker`.'
    sleep 0.5
  done
}
answers() { docker info > /dev/null 2>&1; }

# Builds the peer image if it is missing. If `covey cluster` uploaded the files, an existing image
# must also have been built from them.
image() {
  made_of=$(cat "$here/../.made-of" 2> /dev/null || true)
  label='{{if .Config.Labels}}{{index .Config.Labels "covey.made-of"}}{{end}}'
  if present=$(docker image inspect --format "$label" covey/peer:latest 2> /dev/null); then
    [ -n "$made_of" ] && [ "$present" != "$made_of" ] || return 0
  fi
  say 'Building the peer image'
  # Docker's default network ignores the host's MTU.
  docker build --network host --label "covey.made-of=$made_of" --tag covey/peer:latest "$here/.."
}

# Pulls the missing images of the other services.
pull() {
  sed -n '/covey\//d; s/^ *image: //p' "$here/../docker-compose.yml" | while read -r each; do
    docker image inspect "$each" > /dev/null 2>&1 || echo "$each"
  done | xargs --no-run-if-empty -n 1 -P 3 docker pull -q
}

# Returns true if `up` will recreate the container of HAProxy.
replaces_haproxy() {
  running=$(docker inspect --format 'haproxy {{index .Config.Labels "com.docker.compose.config-hash"}}' covey-haproxy 2> /dev/null) &&
    [ "$running" != "$(docker compose --project-directory "$here/.." config --hash haproxy)" ]
}

# Installs the Compose plugin from the peer image if it is missing. That binary also runs on older
# systems.
compose() {
  docker compose version > /dev/null 2>&1 && return
  image
  plugins=/usr/local/lib/docker/cli-plugins
  mkdir -p $plugins
  container=$(docker create covey/peer:latest)
  docker cp "$container:/usr/libexec/docker/cli-plugins/docker-compose" $plugins/docker-compose
  docker rm "$container" > /dev/null
  docker compose version > /dev/null 2>&1 || die '`docker compose` is not available. Install the Compose plugin.'
  say 'Installed the Compose plugin from the peer image'
}

# Whether Docker could have chosen $SUBNET itself: it has its default pools, and no route overlaps it.
is_subnet_free() {
  [ "$(docker info --format '{{len .DefaultAddressPools}}')" = 0 ] || return 1
  routes=$(ip -4 route show table all root "$SUBNET" && ip -4 route show table all match "$SUBNET") || return 1
  ! printf '%s\n' "$routes" | grep -qv -e '^$' -e '\bdefault\b'
}

# Creates the apps' network with the MTU of the default route, so that containers send no larger
# packets. It gets the cluster's subnet, because apps list that as the address of their proxy.
network() {
  docker network inspect cluster_default > /dev/null 2>&1 && return
  device=$(awk '$2 == "00000000" { print $1; exit }' /proc/net/route)
  mtu=$(cat "/sys/class/net/$device/mtu" 2> /dev/null || echo 1500)
  set -- --opt "com.docker.network.driver.mtu=$mtu" cluster_default
  if [ -z "$SUBNET" ]; then
    docker network create "$@" > /dev/null
  elif ! { is_subnet_free && docker network create --subnet "$SUBNET" --gateway "${SUBNET%.*}.1" "$@" > /dev/null; }; then
    docker network create "$@" > /dev/null
    say "The cluster's subnet $SUBNET is not available here, so Docker has chosen another one for cluster_default. Apps that list their trusted proxies need both."
  fi
  say 'Created the Docker network cluster_default'
}

[ -n "$storage_only" ] || check_docker
[ -n "$storage_only$skips_versions" ] || check_version
folders
[ -n "$storage_only" ] || packages
if [ -n "$packages_only$image_only" ]; then
  engine
  if [ -n "$image_only" ]; then image; else pull; fi
  exit 0
fi
storage
[ -z "$storage_only" ] || exit 0
settings
[ -z "$bundle" ] || certificates
defaults
engine
units
# The peer mounts these with propagation, and compose 2.40 does not create the source of such a mount.
for each in /var/lib/docker /var/lib/containerd; do [ -e "$each" ] || mkdir -m 711 "$each"; done
# This runs while the peer image is built. If a pull fails, `up` retries it and reports the error.
[ -z "$start" ] || pull > /dev/null 2>&1 &
network
compose
if [ -z "$INSECURE" ] && [ ! -e $etc/tls/node.pem ]; then
  say "The node certificate is missing. Run \`covey cluster ca init\` (once per cluster) and \`covey cluster ca issue $NAME --san $ADDRESS\`, then copy ca.pem, node.pem and node.key to $etc/tls."
fi
# `consul` prints when Consul was started, and `settled` checks that it has loaded the current
# settings. Consul loads them only at startup, and an earlier run may have been interrupted before
# the restart.
consul() { docker inspect --format '{{.State.StartedAt}}' covey-consul 2> /dev/null || true; }
settled() { [ "$(docker exec covey-consul cat /tmp/settings 2> /dev/null)" = "$(cksum < $etc/consul/node.json)" ]; }
started=$(consul)
[ -n "$started" ] || rm -f $restart_marker
if [ -z "$start" ]; then
  say 'The host is ready. Run `docker compose up -d` to start the node.'
  [ -z "$started" ] || settled || say 'Consul is running with outdated settings. Also run `docker restart covey-consul` to apply the new ones.'
  [ ! -e $restart_marker ] || say 'The settings of the peer have changed. Run `docker restart covey-peer` to apply them.'
  exit 0
fi
image
say "Starting the node's services"
if [ -n "$drained" ] && replaces_haproxy; then sh "$here/lifecycle" stop-proxy; fi
# An interrupted `up` can leave a new container under a temporary name, which compose would keep.
docker ps --all --quiet --filter label=com.docker.compose.project=covey --filter 'name=^[0-9a-f]{12}_covey-' |
  xargs --no-run-if-empty docker rm --force > /dev/null
docker compose --project-directory "$here/.." up --detach --quiet-pull
sh "$here/lifecycle" start-proxy
# Consul and the peer read their settings only at startup.
if [ "$started" = "$(consul)" ] && ! settled; then
  say 'Restarting Consul and the peer because their settings changed'
  docker restart covey-consul covey-peer > /dev/null
elif [ -e $restart_marker ]; then
  say 'Restarting the peer because its settings changed'
  docker restart covey-peer > /dev/null
fi
rm -f $restart_marker
say 'Started the node. Run `covey node doctor` to check it, and `covey node list` to list the nodes.'
