/** Returns the name of a volume as written in the compose file, without the project prefix. */
export const shortVolumeName = (volume: string): string =>
  volume.includes('/') ? volume : volume.slice(volume.indexOf('_') + 1);
