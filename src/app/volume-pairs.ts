import { CoveyError } from '../lib/errors.ts';
import { projectOf } from './identity.ts';
import { renamedVolume } from './rename.ts';

/** A volume of one app, and the volume of another app that receives its data, by full name. */
export interface VolumePair {
  source: string;
  target: string;
}

/** An app with the full names of its volumes. */
interface AppVolumes {
  app: string;
  volumes: readonly string[];
}

/**
 * Pairs the volumes of two apps by key, which is the rest of a name after the compose project. covey
 * derives the key of a data directory from its path.
 * @param requested the source's volumes as `VOLUME` or `VOLUME=TARGET`, by short or full name. If
 * empty, all are paired.
 * @throws CoveyError `not-found` for an unknown volume, `refused` if a volume has no counterpart,
 * `invalid` if a volume is used twice
 */
export function pairVolumes(
  source: AppVolumes,
  target: AppVolumes,
  requested: readonly string[],
): VolumePair[] {
  const selected = requested.length === 0 ? source.volumes : [...new Set(requested)];
  const pairs = selected.map((text) => {
    const [name = '', ...rest] = text.split('=');
    const volume = resolveVolume(source, name);
    const counterpart = renamedVolume({ from: source.app, to: target.app }, volume);
    return { source: volume, target: rest.length > 0 ? resolveVolume(target, rest.join('=')) : counterpart };
  });
  const unmatched = pairs.filter((pair) => !target.volumes.includes(pair.target));
  if (unmatched.length > 0) {
    const names = unmatched.map((pair) => pair.source).join(', ');
    throw new CoveyError('refused', `${target.app} has no replicated volume that matches ${names}.`, {
      hint: `Select the volumes to restore with \`--volume NAME\`, or assign them with \`--volume NAME=TARGET\`. ${describeVolumes(source)} ${describeVolumes(target)}`,
    });
  }
  for (const side of ['source', 'target'] as const) {
    const names = pairs.map((pair) => pair[side]);
    const duplicate = names.find((name, index) => names.indexOf(name) !== index);
    if (duplicate !== undefined)
      throw new CoveyError('invalid', `Volume ${duplicate} is used more than once.`, {
        hint: 'Assign each volume to a different one with `--volume NAME=TARGET`.',
      });
  }
  return pairs;
}

function resolveVolume(owner: AppVolumes, name: string): string {
  const found = [name, `${projectOf(owner.app)}_${name}`].find((each) => owner.volumes.includes(each));
  if (found !== undefined) return found;
  throw new CoveyError(
    'not-found',
    `${owner.app} has no volume ${JSON.stringify(name)} to use in the restore.`,
    {
      hint: describeVolumes(owner),
    },
  );
}

const describeVolumes = ({ app, volumes }: AppVolumes): string =>
  `The volumes of ${app} are: ${volumes.join(', ') || 'none'}.`;
