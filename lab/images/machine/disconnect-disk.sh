#!/bin/sh
# Makes all further I/O of a mounted disk file fail, until it is unmounted: disconnect-disk.sh FILE
set -eu
for device in $(losetup --associated "$1" --noheadings --output NAME); do
  # Limit the loop device to its first sector, which neither BTRFS nor ext4 uses.
  perl - "$device" << 'END'
my ($SET_STATUS, $GET_STATUS, $SIZE_LIMIT_OFFSET) = (0x4C04, 0x4C05, 32);
open my $device, '<', $ARGV[0] or die "Cannot open $ARGV[0]: $!\n";
my $status = pack 'x232';
ioctl $device, $GET_STATUS, $status or die "Cannot read the status of $ARGV[0]: $!\n";
substr($status, $SIZE_LIMIT_OFFSET, 8) = pack 'Q', 512;
ioctl $device, $SET_STATUS, $status or die "Cannot disconnect $ARGV[0]: $!\n";
END
done
