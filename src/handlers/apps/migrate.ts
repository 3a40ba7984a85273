import { commonVolumes } from '../../app/definition/common-volumes.ts';
import { projectOf } from '../../app/identity.ts';
import { assertNoVolumeLost, deployDirectory, formatDeployDate } from '../../app/record.ts';
import { type Release, releaseSchema } from '../../app/release.ts';
import {
  type AppRecords,
  type ExistingRecord,
  findApp,
  findAppByRepo,
  loadRecords,
} from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import type { EngineContext } from '../../engine/context.ts';
import { isInMaintenance } from '../../engine/operations/maintenance.ts';
import { assertStoppable } from '../../engine/operations/on-master.ts';
import { type AppOperation, runOperation } from '../../engine/operations/operation.ts';
import { assertMasterAlive } from '../../engine/operations/placement.ts';
import { streamMessages } from '../../engine/operations/progress.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
import { surveyNode } from '../../engine/operations/survey.ts';
import { planMigrate } from '../../engine/planner/migrate.ts';
import type { AppRef__Output } from '../../generated/covey/v1/AppRef.ts';
import type { MigrateRequest__Output } from '../../generated/covey/v1/MigrateRequest.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { StreamHandler } from '../../rpc/handler.ts';
import { assertVolumesNotShared } from '../volumes/index.ts';

/** Handles `Migrate`, which copies the data of one app to another. */
export function migrateHandler(deps: EngineContext): StreamHandler<MigrateRequest__Output, Progress> {
  return (request, call) =>
    streamMessages(async (emit) => {
      const baseRequest = commonRequestFields(call, request, emit);
      const { source, target } = resolveApps(await loadRecords(deps.kv, call.signal), request);
      const names = { source: source.name, target: target.name };
      await runOperation(
        deps,
        { ...baseRequest, app: names.target, source: names.source, kind: 'migrate' },
        (operation) => runMigration(deps, request, names, operation),
      );
    });
}

/**
 * Returns the source and the target app.
 * @throws CoveyError `invalid` unless the request specifies two different apps, `not-found`
 */
function resolveApps(
  records: AppRecords,
  { source: from, target: to }: MigrateRequest__Output,
): { source: ExistingRecord; target: ExistingRecord } {
  if (!from?.name && !from?.repo && !from?.branch)
    throw new CoveyError('invalid', 'No source app was specified.', {
      hint: 'Specify the app to copy the data from.',
    });
  if (!to?.name && !to?.repo && !to?.branch)
    throw new CoveyError('invalid', 'No target app was specified.', {
      hint: 'Specify the app to copy the data to.',
    });
  const source = findByRef(records, from);
  const { repo_url: repo, branch } = source.record;
  const target = findByRef(records, { ...to, repo: to.repo || repo, branch: to.branch || branch });
  if (source.name !== target.name) return { source, target };
  throw new CoveyError('invalid', `${source.name} is both the source and the target.`, {
    hint: 'Specify two different apps.',
  });
}

function findByRef(records: AppRecords, app: AppRef__Output): ExistingRecord {
  return app.name === '' ? findAppByRepo(records, app) : findApp(records, app.name);
}

async function runMigration(
  deps: EngineContext,
  request: MigrateRequest__Output,
  names: { source: string; target: string },
  operation: AppOperation,
): Promise<void> {
  const { requestId, signal } = operation;
  // Reload the records, because they may have changed before the locks were acquired.
  const records = await loadRecords(deps.kv, signal);
  const source = findApp(records, names.source);
  const target = findApp(records, names.target);
  const { record, name } = target;
  const deployId = record.deploy_id ?? '';
  if (record.migrated?.id === requestId && !operation.dryRun)
    return operation.repeated(deployId, target.index);
  const live = liveMemberNames(await deps.members());
  for (const each of [source, target]) assertMasterAlive(each, live);
  const from = await inspectApp(deps, operation, source, source.name);
  const to = await inspectApp(deps, operation, target);
  const common = commonVolumes(from.release, to.release);
  if (common.pairs.length === 0) throw noCommonVolumeError(names);
  const copied = common.pairs.map((pair) => pair.source);
  const replaced = common.pairs.map((pair) => pair.target);
  assertVolumesNotShared(target, replaced, records);
  assertNoVolumeLost(source, copied, from.survey.volumes);
  const plan = planMigrate({
    coordinator: deps.node,
    root: deps.deployRoot,
    project: projectOf(name),
    existing: target,
    ...to,
    requestId,
    source,
    common,
    update: !request.noUpdate,
    inMaintenance: await isInMaintenance(deps.kv, name, signal),
    live,
  });
  assertStoppable(deps, target, plan);
  const migrated = { id: requestId, source: source.name, date: formatDeployDate(new Date()) };
  await operation.execute(plan, target, { record: { ...record, migrated } }, deployId);
}

/** @param source the app's name, if it is the source app of the operation */
export async function inspectRunningRelease(
  { deployRoot }: Pick<EngineContext, 'deployRoot'>,
  operation: AppOperation,
  { name, record }: ExistingRecord,
  source?: string,
): Promise<Release> {
  const { master, commit = '' } = record;
  const releaseDir = deployDirectory(deployRoot, name, record);
  const inspect = {
    kind: 'inspect',
    folder: releaseDir,
    project: projectOf(name),
    commit,
    isOld: true,
  } as const;
  return releaseSchema.parse(await operation.prepare(master, `read the release of ${name}`, inspect, source));
}

/** Returns the app's running release and a survey of its master. */
async function inspectApp(
  deps: EngineContext,
  operation: AppOperation,
  app: ExistingRecord,
  source?: string,
) {
  const { name, record } = app;
  const release = await inspectRunningRelease(deps, operation, app, source);
  const volumes = release.volumes.map((volume) => volume.full);
  const query = { operation, name, volumes, title: `inspect the containers and volumes of ${name}`, source };
  return { release, survey: await surveyNode(record.master, query) };
}

function noCommonVolumeError({ source, target }: { source: string; target: string }): CoveyError {
  return new CoveyError('refused', `${source} has no volume that can be copied to ${target}.`, {
    hint: 'Declare a replicated volume with the same name in both compose files, without the `nonmigrable` label in the target. See docs/guides/copy-data.md.',
  });
}
