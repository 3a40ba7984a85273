import type { Release, ReleaseVolume } from '../release.ts';

/** The label that protects a volume from being overwritten by a migration. */
const NONMIGRABLE_LABEL = 'com.github.mlfmonde.cluster.nonmigrable';

/** The source's data that a migration copies to the target, and the volumes that it skips. */
export interface CommonVolumes {
  /** The full names of each source volume and of the target volume with the same short name. */
  pairs: { source: string; target: string }[];
  /** Target volumes whose label forbids overwriting them. */
  nonmigrable: string[];
  /** Target volumes for which the source has no replicated volume of the same name. */
  missing: string[];
  /** Replicated source volumes for which the target has no volume of the same name. */
  unwanted: string[];
}

/** Pairs the replicated volumes of two apps by short name. Other volumes stay on their node. */
export function commonVolumes(
  source: Pick<Release, 'volumes'>,
  target: Pick<Release, 'volumes'>,
): CommonVolumes {
  const sourceVolumes = new Map(replicated(source).map((volume) => [volume.short, volume.full]));
  const targetNames = new Set(replicated(target).map((volume) => volume.short));
  const common: CommonVolumes = { pairs: [], nonmigrable: [], missing: [], unwanted: [] };
  for (const volume of replicated(target)) {
    const from = sourceVolumes.get(volume.short);
    if (isNonmigrable(volume)) common.nonmigrable.push(volume.full);
    else if (from === undefined) common.missing.push(volume.full);
    else common.pairs.push({ source: from, target: volume.full });
  }
  common.unwanted = [...sourceVolumes].filter(([short]) => !targetNames.has(short)).map(([, full]) => full);
  return common;
}

function replicated({ volumes }: Pick<Release, 'volumes'>): ReleaseVolume[] {
  return volumes.filter((volume) => volume.replicated);
}

function isNonmigrable({ labels }: ReleaseVolume): boolean {
  return ['true', '1'].includes((labels[NONMIGRABLE_LABEL] ?? '').trim().toLowerCase());
}
