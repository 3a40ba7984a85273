#!/bin/sh
# Manages the lab's disk: a sparse BTRFS file with one subvolume for each template variant and one
# for each machine's engine data.
#   disk.sh init SIZE       create the disk and the template if they are missing
#   disk.sh clone NODE...   copy the template for the machines that have no engine data
#   disk.sh drop NODE...    remove the machines' engine data and volume stores
#   disk.sh images          list the template's images, one "TAG ID" per line
set -eu
. /usr/local/lib/covey-lab/lib.sh
command=$1
shift
if [ "$command" = init ] && [ ! -e $disk ]; then
  truncate -s "$1" $disk.new
  chattr +C $disk.new 2> /dev/null || true # only needed if the host uses BTRFS
  mkfs.btrfs -q -m single $disk.new
  mv $disk.new $disk
fi
[ -e $disk ] || exit 0
mount_disk /mnt
cd /mnt
case $command in
  init)
    [ -d "$LAB_TEMPLATE" ] || btrfs subvolume create "$LAB_TEMPLATE" > /dev/null
    mkdir -p machines
    ;;
  clone)
    for node in "$@"; do
      [ -d "machines/$node" ] && continue
      btrfs subvolume snapshot "$LAB_TEMPLATE" "machines/$node" > /dev/null
      rm -f "machines/$node/engine-id" # each engine generates its own ID
    done
    ;;
  drop)
    for node in "$@"; do
      [ ! -d "machines/$node" ] || btrfs subvolume delete "machines/$node" > /dev/null
      rm -f "/store/$node.img"
    done
    ;;
  images) cat "$LAB_TEMPLATE/covey-images" 2> /dev/null || true ;;
esac
cd /
umount /mnt
