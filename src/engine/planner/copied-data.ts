// The data of a new preview that starts on a copy of its original's volumes.

import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { PlanBuilder } from '../plan.ts';
import { addPreviewConversion } from './conversion.ts';
import type { FullReplacementInput, StopFirstInput } from './deploy-input.ts';
import { addSourceTransfer } from './migrate.ts';
import { copiedVolumesOf } from './volume-filling.ts';

/** Adds the steps that create the new app's volumes from snapshots of the original, and unlock it. */
export function addDataCopy(steps: PlanBuilder, input: FullReplacementInput): void {
  const { copyOf: source, identity, record, survey } = input;
  if (!source) return;
  const { master } = record;
  const pairs = copiedVolumesOf(input)?.pairs ?? [];
  if (pairs.length > 0) {
    const volumes = pairs.map((pair) => pair.source);
    const { from, passing } = addSourceTransfer(steps, { source, volumes, to: master });
    steps.add(master, `copy the volumes of ${source.name}`, {
      kind: 'restore',
      project: identity.project,
      snapshots: {},
      kept: {},
      from: '',
      present: pairs.map(({ target }) => target).filter((volume) => survey.volumes.includes(volume)),
      of: { from, volumes: Object.fromEntries(pairs.map((pair) => [pair.target, pair.source])) },
    });
    if (passing)
      steps.add(master, `remove the received snapshots of ${source.name}`, {
        kind: 'drop',
        snapshots: {},
        from,
      });
  }
  steps.add(master, `release the lock on ${source.name}`, { kind: 'unlock', app: source.name });
  addPreviewConversion(steps, input, pairs);
}

export function copiedDataWarnings(input: StopFirstInput): Problem[] {
  return (copiedVolumesOf(input)?.nonmigrable ?? []).map((volume) =>
    createWarning('volume-skipped', {
      volume,
      message: `Volume ${volume} gets no copy of the data: it is labeled as not migrable.`,
    }),
  );
}
