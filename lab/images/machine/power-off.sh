#!/bin/sh
# Suspends all processes of this lab machine, and disconnects its disks. The caller then kills it.
# The unmounts that follow can write nothing, so the disks lose whatever was only in the page cache.
set -eu
: "${LAB_NODE:?This script runs only on a lab machine.}"

# Processes stop first, so that none of them sees an I/O error.
kill -s STOP -- -1
for file in "/store/$LAB_NODE.img" "/store/$LAB_NODE.disk"; do
  sh /usr/local/lib/covey-lab/disconnect-disk.sh "$file"
done
