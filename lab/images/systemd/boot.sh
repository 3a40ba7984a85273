#!/bin/sh
# Boots the server in /server with systemd-nspawn, and again after each reboot. Exits when it powers off.
set -eu

# The server has a network namespace of its own. A reboot therefore clears its firewall rules and
# makes it unreachable, as on real hardware. Outside the cloud, it takes over the container's address.
address=$(ip -4 -o address show dev eth0 | awk '{ print $4; exit }')
gateway=$(ip -4 route show default | awk '{ print $3; exit }')
ip link add switch type bridge
ip link set switch up
if [ -n "${LAB_PRIVATE_PREFIX-}" ]; then
  subnet=$(sh /usr/local/lib/covey-lab/cloud.sh "${address%/*}")
  address=$subnet.2/24
  gateway=$subnet.1
else
  ip address flush dev eth0
  ip link set eth0 master switch
fi
cat > /server/etc/systemd/network/10-host0.network << END
[Match]
Name=host0
[Link]
MTUBytes=$LAB_MTU
[Network]
Address=$address
Gateway=$gateway
LinkLocalAddressing=no
END

hostname > /server/etc/hostname
printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$(hostname)" > /server/etc/hosts

# systemd needs a writable cgroup v2 tree, also if the host uses version 1.
umount --recursive /sys/fs/cgroup
mount -t cgroup2 none /sys/fs/cgroup
mkdir -p /sys/fs/cgroup/container
for pid in 1 $$; do echo "$pid" > /sys/fs/cgroup/container/cgroup.procs; done
for controller in $(cat /sys/fs/cgroup/cgroup.controllers); do echo "+$controller" > /sys/fs/cgroup/cgroup.subtree_control; done

export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 SYSTEMD_SECCOMP=0
reboot_status=133
boots=0
while :; do
  boots=$((boots + 1))
  mkdir /sys/fs/cgroup/boot$boots
  status=0
  # shellcheck disable=SC2016
  sh -c 'echo $$ > "$0/cgroup.procs" && exec "$@"' /sys/fs/cgroup/boot$boots \
    systemd-nspawn --quiet --boot --directory /server --machine "$(hostname)" --register=no --keep-unit \
    --network-bridge switch --capability=all --resolv-conf=off --timezone=off --link-journal=no --console=read-only || status=$?
  [ $status -eq $reboot_status ] || exit $status
done
