import { conversionTitleOf, describeMismatch } from '../../app/databases/changes.ts';
import type { CommonVolumes } from '../../app/definition/common-volumes.ts';
import { replicationIntervalMs } from '../../app/definition/schedules.ts';
import { upstreamsOf } from '../../app/entrances/upstreams.ts';
import { projectOf } from '../../app/identity.ts';
import { type AppRecord, deployDirectory } from '../../app/record.ts';
import { onlyRunningField } from '../../app/stopped.ts';
import { formatSize } from '../../lib/bytes.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { PlanBuilder } from '../plan.ts';
import type { DeployInput, FullReplacementInput, StopFirstInput } from './deploy-input.ts';
import { newDataVolumes } from './volume-filling.ts';
import { volumeMergesOf } from './volume-merging.ts';

/** Replaces the hold before the stop, because a conversion takes longer than clients would wait. */
export function addConversionCutover(steps: PlanBuilder, input: FullReplacementInput, old: AppRecord): void {
  const { identity, inMaintenance, survey, requestId: operation = '' } = input;
  if (inMaintenance) return;
  steps.add(old.master, 'turn on maintenance mode', { kind: 'maintenance', on: true, operation });
  if (!survey.running) return;
  steps.add(old.master, 'wait for in-flight requests', {
    kind: 'drain',
    project: identity.project,
    sites: upstreamsOf(old),
    ...onlyRunningField(old),
    isMaintenance: true,
  });
}

/** Adds the conversion. The app must be stopped, and the step `from` must have taken snapshots of `snapshotted`. */
export function addConversion(
  steps: PlanBuilder,
  input: FullReplacementInput,
  old: AppRecord,
  { from, snapshotted }: { from: string; snapshotted: string[] },
): void {
  const { identity, releaseDir, record, conversions } = input;
  if (conversions === undefined) return;
  steps.add(record.master, conversions.list.map(conversionTitleOf).join(', and '), {
    kind: 'convert',
    folder: releaseDir,
    project: identity.project,
    ...(record.owner && { owner: record.owner }),
    before: deployDirectory(input.root, identity.name, old),
    images: conversions.images,
    databases: conversions.list.map(({ before, after }) => {
      const { source: volume, subpath } = before.data.location;
      return { service: after.service, volume, subpath };
    }),
    newVolumes: emptyVolumesOf(input),
    snapshotted,
    from,
  });
}

/** Adds the conversion of a new preview's copies. No user needs to agree, because the original is only read. */
export function addPreviewConversion(
  steps: PlanBuilder,
  input: FullReplacementInput,
  pairs: CommonVolumes['pairs'],
): void {
  const { identity, releaseDir, record, copyOf, originalDatabases } = input;
  if (copyOf === undefined || originalDatabases === undefined || pairs.length === 0) return;
  const copies = Object.fromEntries(pairs.map(({ source, target }) => [source, target]));
  steps.add(record.master, 'convert the copied databases if their images need that', {
    kind: 'convert',
    folder: releaseDir,
    project: identity.project,
    ...(record.owner && { owner: record.owner }),
    before: deployDirectory(input.root, copyOf.name, copyOf.record),
    images: originalDatabases,
    original: { project: projectOf(copyOf.name), copies },
    databases: [],
    newVolumes: emptyVolumesOf(input),
    snapshotted: Object.values(copies),
  });
}

const emptyVolumesOf = (input: StopFirstInput): string[] =>
  newDataVolumes(input).flatMap(({ volume, copy }) =>
    copy || volume.seed !== undefined ? [] : [volume.name],
  );

/** Ends the maintenance right after the commit. */
export function addMaintenanceEnd(steps: PlanBuilder, input: FullReplacementInput): void {
  const { conversions, inMaintenance, record, requestId: operation = '' } = input;
  if (conversions === undefined || inMaintenance) return;
  steps.add(record.master, 'turn off maintenance mode', { kind: 'maintenance', on: false, operation }, 'end');
}

/** Replicates the converted data at once, because until then a failover returns to the old release. */
export function addConvertedReplica(steps: PlanBuilder, input: DeployInput): void {
  const { conversions, record, live } = input;
  const { master, slave } = record;
  const volumes = record.volumes.filter((volume) => replicationIntervalMs(record, volume) > 0);
  const isConverted = conversions !== undefined || volumeMergesOf(input).length > 0;
  if (!isConverted || slave === null || !live.includes(slave) || volumes.length === 0) return;
  const send = { kind: 'send', volumes, to: slave, rounds: 1 } as const;
  steps.add(master, `send the converted data to ${slave}`, send, 'converted');
}

/** Returns a warning for each conversion. A plan with such a warning needs the user's consent. */
export function conversionWarnings({ conversions, identity, record, live }: DeployInput): Problem[] {
  if (conversions === undefined) return [];
  const warnings = conversions.list.map(({ method, before, after }) => {
    const work = method === 'dump' ? `convert the data (${formatSize(before.data.bytes)})` : 'rebuild them';
    return createWarning('database-conversion', {
      subject: after.service,
      volume: before.data.location.source,
      message: `${describeMismatch(before, after)} covey has to ${work}, and shows the maintenance page meanwhile.`,
      fix: `A failure is undone, and \`covey rollback ${identity.name}\` returns to the old image and its data. To measure the downtime first, use \`--rehearse\`.`,
    });
  });
  const { slave } = record;
  if (slave === null || live.includes(slave)) return warnings;
  const message = `The replica ${slave} is down. Until it has the converted data, a failover returns to the current release and its data.`;
  return [...warnings, createWarning('replica-outdated', { node: slave, message })];
}
