/**
 * A leftover of a volume that could not be deleted. The volume cannot be replaced while it exists.
 */
export interface VolumeLeftover {
  volume: string;
  path: string;
  error: string;
}

export const REMOVE_LEFTOVER_HINT =
  'Move the path out of the volume store. If you do not need its contents, delete it instead: use `btrfs subvolume delete` for a subvolume and `rm -r` for a directory.';
