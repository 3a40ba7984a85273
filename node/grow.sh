#!/bin/sh
# Enlarges the mounted volume store. `covey cluster grow` runs this script as root.
#
#   node/grow.sh STORE [BYTES]
#
# BYTES is the new total size of a store in a file. Without it, the store grows to the current size
# of its file or device. No step can reduce a size, so it is safe to repeat an interrupted run.
# The last line of output is `sizes BEFORE AFTER`, in bytes.
set -eu
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"

mib=$((1024 * 1024))
die() {
  printf '%s\n' "$*" >&2
  exit 1
}

# Sets the ID and the path of the store's device, and the bytes of it that BTRFS uses.
read_device() {
  listing=$(btrfs filesystem show --raw "$mount_point")
  # shellcheck disable=SC2046
  set -- $(printf '%s\n' "$listing" | awk '$1 == "devid" { print $2, $4, $8 }')
  [ $# -eq 3 ] || die "$store is not on exactly one device. Use \`btrfs filesystem resize ID:max $store\` for each device."
  device_id=$1 size=$2 device=$3
  [ -b "$device" ] || die "Cannot find the device $device of $store."
}

# Allocates all of the file, including any holes, because BTRFS becomes read-only if a write fails.
grow_file() {
  length=$(stat -c %s "$file")
  [ "$requested" -ge "$length" ] ||
    die "$file already has $((length / mib)) MiB, and a store cannot shrink. Set \`--size\` to the new total size."
  needed=$((requested - $(stat -c '%b * %B' "$file")))
  # shellcheck disable=SC2046
  set -- $(stat -f -c '%S %b %a' "$file")
  free=$(($1 * $3))
  # Below this reserve, `covey node doctor` reports the host's disk as full.
  reserve=$(($1 * $2 / 20))
  [ $reserve -ge $((512 * mib)) ] || reserve=$((512 * mib))
  [ $needed -le 0 ] || [ $((needed + reserve)) -le $free ] ||
    die "$file needs $((needed / mib)) MiB more, but its disk has $((free / mib)) MiB free, of which $((reserve / mib)) MiB must stay free. Enlarge the disk, or choose a smaller size."
  if ! problem=$(fallocate -l "$requested" "$file" 2>&1); then
    case $problem in
      *'not supported'*)
        truncate -c -s ">$requested" "$file" # ">" means "at least".
        echo "$file is sparse because its file system cannot preallocate space. Do not let its disk fill up."
        ;;
      *) die "Cannot enlarge $file: $problem. The store is unchanged. Free disk space, then run the command again." ;;
    esac
  fi
}

main() {
  store=${1-} requested=${2-}
  [ -n "$store" ] && [ $# -le 2 ] || die 'Usage: grow.sh STORE [BYTES]'
  case $requested in 0* | *[!0-9]* | ?????????????????*) die "\"$requested\" is not a positive number of up to 16 digits." ;; esac
  [ "$(id -u)" = 0 ] || die 'This script must run as root.'
  [ -d "$store" ] && [ "$(stat -f -c %T "$store")" = btrfs ] ||
    die "No volume store is mounted on $store. Run \`covey node doctor\` on the node."
  [ -w "$store" ] || die "$store is read-only. Run \`covey node doctor\` on the node."
  exec 9< "$store"
  flock -n 9 || die "Another command is enlarging $store. Wait until it has finished."
  mount_point=$(findmnt -n -o TARGET --target "$store" | tail -n 1)
  read_device
  before=$size

  loop=/sys/block/${device##*/}/loop
  if [ -d "$loop" ]; then
    file=$(cat "$loop/backing_file")
    [ -f "$file" ] || die "Cannot find the store's file $file. If it was deleted, move the apps to other nodes before you reboot."
    [ "$(cat "$loop/offset") $(cat "$loop/sizelimit")" = '0 0' ] || die "$device uses only a part of $file. Enlarge it manually."
    [ "$(stat -c %s "$file")" -ge "$size" ] || die "$file is smaller than its file system. Move the apps to other nodes."
    [ -z "$requested" ] || grow_file
    # After a power failure, BTRFS would not mount from a file that is shorter than it has recorded.
    sync "$file"
    losetup --set-capacity "$device"
    next="Set \`--size\` to enlarge $file."
  else
    next="Enlarge $device first, then run the command without \`--size\`."
    [ -z "$requested" ] || die "$store is on a device, not in a file. $next"
  fi

  capacity=$(blockdev --getsize64 "$device")
  if [ $((capacity - size)) -ge $mib ]; then
    # --enqueue waits for a running balance.
    btrfs filesystem resize --enqueue "$device_id:max" "$mount_point" > /dev/null
    read_device
  elif [ -z "$requested" ]; then
    echo "$next"
  fi
  echo "sizes $before $size"
}

# The script arrives through SSH. With the braces, an incomplete copy runs nothing.
{ main "$@" < /dev/null; }
