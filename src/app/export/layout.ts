// Decides where the data of an exported app goes.
import { posix } from 'node:path';
import type { SummaryPath } from '../settings/summary.ts';
import type { ExportedProject } from './project.ts';

/** A directory of a volume, and its place in the export. */
interface DataCopy {
  volume: string;
  /** Empty for the whole volume. */
  part: string;
  /** Relative to the root of the source. */
  to: string;
  /** Set if only this file is copied, with the journals beside it. */
  file?: string;
}

export interface ExportLayout {
  /** The suffix of the generated names. An app that came from an export has those without one. */
  suffix: string;
  /** The directory for volumes, secrets and images. Only its owner can enter it. */
  own: string;
  copies: DataCopy[];
  /** The mounts that must lead to another path than in the compose files. */
  binds: { service: string; target: string; source: string }[];
  /** The paths with data, as opposed to code. */
  dataPaths: string[];
}

/** Whether a path is the directory or in it. Both are normalized, and `.` is the root. */
export const isWithin = (directory: string, path: string): boolean =>
  directory === '.' || `${path}/`.startsWith(`${directory}/`);

/** Data from a directory of the project stays there. Any other volume gets a directory of its own. */
export function layoutOf(project: ExportedProject): ExportLayout {
  const { app, path, directory, composeFiles, volumes, summary } = project;
  let suffix = '';
  for (
    let count = 2;
    composeFiles.includes(posix.join(directory, `compose.export${suffix}.yaml`));
    count += 1
  )
    suffix = `-${count}`;
  const own = posix.join(directory, `covey-export${suffix}`);
  const placeInProject = ({ path: written, source }: SummaryPath) => {
    const place = source ?? (/^\.\.?(\/|$)/.test(written) ? posix.join(path, written) : '..');
    return /^\.\.(\/|$)/.test(place) ? undefined : posix.normalize(place || '.');
  };
  const layout: ExportLayout = { suffix, own, copies: [], binds: [], dataPaths: [] };
  for (const stored of summary.paths.filter(({ volume = '' }) => volumes.includes(volume))) {
    const { volume = '', part = '', file, mounts, protection } = stored;
    const place = placeInProject(stored);
    const name = file && posix.basename(part || stored.path);
    const whole = posix.join(
      own,
      'volumes',
      volume.startsWith(`${app}_`) ? volume.slice(app.length + 1) : volume,
    );
    if (place === undefined) layout.copies.push({ volume, part: '', to: whole });
    else if (!name) layout.copies.push({ volume, part, to: place });
    else
      layout.copies.push({
        volume,
        part: posix.dirname(part).replace(/^\.$/, ''),
        to: posix.dirname(place),
        file: name,
      });
    const source = place ?? posix.join(whole, part || name || '');
    if (protection !== 'code') layout.dataPaths.push(source);
    for (const mount of place === undefined ? mounts : []) {
      const [service = '', target = ''] = mount.split(/:(.*)/s);
      layout.binds.push({ service, target, source });
    }
  }
  // A nested path is copied with the directory that contains it.
  const contains = (outer: DataCopy, inner: DataCopy) =>
    outer.volume === inner.volume &&
    !outer.file &&
    isWithin(outer.to, inner.to) &&
    posix.join(outer.part, posix.relative(`/${outer.to}`, `/${inner.to}`)) === posix.normalize(inner.part);
  const sorted = layout.copies.toSorted(
    (a, b) => a.to.length - b.to.length || Number(Boolean(a.file)) - Number(Boolean(b.file)),
  );
  return {
    ...layout,
    copies: sorted.filter((each, at) => !sorted.slice(0, at).some((outer) => contains(outer, each))),
  };
}
