// Brings a release, its images and the app's current data to the node that rehearses it.

import { upstreamsOf } from '../../../app/entrances/upstreams.ts';
import { formatRecord } from '../../../app/record.ts';
import type { RehearsedRelease } from '../../../app/rehearsal.ts';
import { releaseImageIds } from '../../../app/releases.ts';
import { buildResult } from '../../../engine/actions/images.ts';
import { type Baseline, baselineOf } from '../../../engine/actions/readiness/baseline.ts';
import type { Plan, Step } from '../../../engine/plan.ts';
import type { DeployInput } from '../../../engine/planner/deploy-input.ts';
import { runningImagesOf } from '../../../engine/planner/release-steps.ts';
import { newDataVolumes } from '../../../engine/planner/volume-filling.ts';
import { volumeMergesOf } from '../../../engine/planner/volume-merging.ts';
import { snapshotResult } from '../../../engine/results.ts';
import { createWarning, hasReason, warningProgress } from '../../../lib/warnings.ts';
import { siteHeadersOf } from '../../containers/index.ts';
import type { PlannedRelease } from '../deploy/plan.ts';
import type { RequestedDeploy } from '../deploy/stages.ts';
import type { RehearsalCopy } from './copy-request.ts';

type Operation = RequestedDeploy['operation'];

export interface StagedRelease {
  copy: Omit<RehearsalCopy, 'holdExtensionMs'>;
  images: RehearsedRelease['images'];
}

/** Returns the step that fetches the release on `node`, unless that is the master. */
export const fetchStepOn = ({ steps }: Plan, node: string): Step | undefined =>
  steps.find((step) => step.node === node && step.action.kind === 'fetch');

/** Runs the steps of the deploy's own plan that precede its first change to the app, and copies the data. */
export async function stageRelease(
  operation: Operation,
  { plan, input }: PlannedRelease,
  node: string,
): Promise<StagedRelease> {
  const { record } = input;
  const run = (step: Step) => operation.prepare(step.node, step.title, step.action);
  const onMaster = (kind: Step['action']['kind']) =>
    plan.steps.filter((step) => step.node === record.master && step.action.kind === kind);
  let result: unknown;
  for (const step of onMaster('admit')) await run(step);
  for (const step of onMaster('build')) result = await run(step);
  const built = buildResult.parse(result);
  for (const step of onMaster('check')) await run(step);
  for (const step of plan.steps.filter((each) => each.node === node && node !== record.master)) {
    const { action } = step;
    if (action.kind === 'fetch') await run(step);
    // The slave's step is the last one. The others belong to services on several nodes.
    if (action.kind === 'build' && step.afterCommit)
      await run({ ...step, action: { ...action, ids: built.services, giverOnly: !input.insecure } });
  }
  const images = { node: record.master, ids: built.images, services: built.services, origins: built.origins };
  await removeEarlierImages(operation, input, { node, images });
  const newVolumes = newDataVolumes(input);
  for (const { path } of newVolumes.filter(({ copy }) => copy?.from)) {
    const message = `The data of ${path.path} is not in a replicated volume yet, so the rehearsal runs without it.`;
    const warning = createWarning('rehearsal-lacks-data', { subject: path.path, message });
    operation.emit(warningProgress(operation.app, warning));
  }
  for (const warning of plan.warnings.filter((each) => hasReason(each, 'database-conversion')))
    operation.emit(warningProgress(operation.app, { ...warning, fix: '' }));
  // These explain why the rehearsal is about to fail.
  for (const warning of plan.warnings.filter((each) => hasReason(each, 'variables-differ')))
    operation.emit(warningProgress(operation.app, warning));
  const conversion = plan.steps.map(({ action }) => action).find((action) => action.kind === 'convert');
  return {
    images,
    copy: {
      conversion,
      record: formatRecord(record),
      baseline: await measureRunningApp(operation, input),
      snapshots: await copyData(operation, input, node),
      newVolumes: newVolumes.map(({ volume }) => volume),
      merges: volumeMergesOf(input),
      awaitedServices: awaitedServicesOf(plan, Object.keys(record.ct)),
    },
  };
}

/** Only a deploy prunes images otherwise, so each failed rehearsal would leave its own. */
async function removeEarlierImages(
  operation: Operation,
  { identity, record, releases, survey }: DeployInput,
  { node, images }: { node: string; images: RehearsedRelease['images'] },
): Promise<void> {
  const running = [...Object.values(survey.images), ...Object.values(runningImagesOf(survey))];
  const keep = [...[images, ...releases.map((each) => each.images)].flatMap(releaseImageIds), ...running];
  for (const each of new Set([record.master, node]))
    await operation.prepare(each, 'remove unused images', { kind: 'prune', project: identity.project, keep });
}

async function measureRunningApp(
  operation: Operation,
  { identity, existing, record }: DeployInput,
): Promise<Baseline> {
  const running = existing?.record ?? record;
  const action = {
    kind: 'baseline',
    project: identity.project,
    sites: upstreamsOf(running),
    headers: siteHeadersOf(running),
  } as const;
  const result = await operation.prepare(record.master, "request the running release's sites", action);
  return baselineOf(result) ?? { serving: [], databases: {} };
}

/** Returns a new snapshot on `node` of each volume that both releases use. */
async function copyData(
  operation: Operation,
  input: DeployInput,
  node: string,
): Promise<Record<string, string>> {
  const { existing, record, survey } = input;
  const merged = volumeMergesOf(input).map(({ from }) => from.volume);
  const { master } = record;
  const volumes = (existing?.record.volumes ?? []).filter((volume) =>
    [...survey.volumes, ...merged].includes(volume),
  );
  if (volumes.length === 0) return {};
  // All volumes are sent, because the slave uses only complete sets in a failover.
  const result =
    node === master
      ? await operation.prepare(master, 'take a snapshot of each volume', { kind: 'keep', volumes })
      : await operation.prepare(master, `send the current data to ${node}`, {
          kind: 'send',
          volumes,
          to: node,
          rounds: 1,
        });
  const all = Object.entries(snapshotResult.parse(result).snapshots);
  return Object.fromEntries(all.filter(([volume]) => [...record.volumes, ...merged].includes(volume)));
}

/** Returns the services that the plan replaces while clients wait. */
function awaitedServicesOf({ steps, services }: Plan, all: string[]): string[] {
  const has = (kind: Step['action']['kind']) => steps.some(({ action }) => action.kind === kind);
  if (!services || has('convert')) return has('stop') ? all : [];
  return has('hold') ? services.filter(({ change }) => change !== 'kept').map(({ service }) => service) : [];
}
