// Docker 20.10 cannot mount a part of a volume. covey's driver therefore serves each part as a Docker volume
// of its own, whose name contains the path. It has no state, and exists as long as its volume does.

/** A file or a directory in a volume. `part` is its relative path, and empty for the whole volume. */
export interface VolumePart {
  volume: string;
  part: string;
}

/** The path of the mounted files in a volume that stores code. No container sees the rest of that volume. */
export const CODE_PART = 'files';

const PART_VOLUME = /^(.+)[.]covey-part[.]((?:[0-9a-f]{2})+)$/;

/** Returns the name of the Docker volume that shows a part. */
export const partVolumeName = ({ volume, part }: VolumePart): string =>
  `${volume}.covey-part.${Buffer.from(part).toString('hex')}`;

/** Returns the volume and the part that a Docker volume shows. */
export function parseVolumePart(name: string): VolumePart {
  const [, volume = name, part = ''] = PART_VOLUME.exec(name) ?? [];
  return { volume, part: Buffer.from(part, 'hex').toString() };
}
