#!/bin/sh
# Manages the machines' disks, which are sparse files. NODE.img is a machine's volume store.
# NODE.disk is its system disk, with ext4, which starts as a copy of the template.
#   disk.sh init SIZE       create the template if it is missing
#   disk.sh clone NODE...   copy the template for the machines that have no system disk
#   disk.sh drop NODE...    remove the machines' disks
#   disk.sh images          list the template's images, one "TAG ID" per line
set -eu
. /usr/local/lib/covey-lab/lib.sh
template=/store/$LAB_TEMPLATE.disk
command=$1
shift
case $command in
  init)
    [ ! -e "$template" ] || exit 0
    rm -f "$template.new"
    truncate -s "$1" "$template.new"
    # These options keep the file sparse, and let kernels before 5.15 mount it.
    mkfs.ext4 -q -J size=64 -E assume_storage_prezeroed=1 -O ^orphan_file "$template.new"
    mv "$template.new" "$template"
    ;;
  clone)
    loop_nodes
    wait_until_detached "$template"
    for node in "$@"; do
      [ ! -e "/store/$node.disk" ] || continue
      cp --reflink=auto "$template" "/store/$node.disk.new"
      mv "/store/$node.disk.new" "/store/$node.disk"
    done
    ;;
  drop) for node in "$@"; do rm -f "/store/$node.disk" "/store/$node.img"; done ;;
  # debugfs prints nothing to standard output if the file is missing.
  images) debugfs -c -R 'cat /var/lib/docker/covey-images' "$template" 2> /dev/null ;;
esac
