/** A leftover beside a volume that could not be removed. Until then nothing can replace it. */
export interface Trouble {
  volume: string;
  path: string;
  error: string;
}

export const HOW_TO_MEND =
  'Look whether anything in it is still needed, then move it out of the volume store, or remove it: btrfs subvolume delete removes a subvolume, rm -r a folder.';
