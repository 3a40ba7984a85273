/** A leftover beside a volume that could not be removed. Until then nothing can replace it. */
export interface Trouble {
  volume: string;
  path: string;
  error: string;
}

export const HOW_TO_MEND =
  'Look whether anything in it is still needed, then move it out of the volume store, or remove it: btrfs subvolume delete removes a subvolume, rm -r a folder.';

export const tellTrouble = ({ volume, path, error }: Trouble) =>
  `${path} is in the way of ${volume}: ${error}. ${HOW_TO_MEND}`;

export function tellSubvolumes(volume: string, paths: readonly string[]): string {
  const shown = paths.slice(0, 3).map((one) => JSON.stringify(one));
  const all = paths.length > shown.length ? `${shown.join(', ')} and others` : shown.join(', ');
  return `${volume} has BTRFS subvolumes inside: ${all}. Each snapshot copies what they hold, file by file, and has folders in their place; so has the volume after a move or a restore. docs/guides/volumes.md says how to turn them into folders for good.`;
}
