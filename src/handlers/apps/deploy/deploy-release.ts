import { randomUUID } from 'node:crypto';
import { projectOf } from '../../../app/identity.ts';
import { deployDirectory } from '../../../app/record.ts';
import { gitSourceOf, releaseSettingsOf } from '../../../app/settings/settings.ts';
import { assertNotImporting } from '../../../app/stopped.ts';
import { assertRecordReadable, loadRecords } from '../../../cluster/records.ts';
import { redactError, tenantViewOf } from '../../../cluster/tenant-view.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import type { RecordUpdate } from '../../../engine/operations/change.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { assertNoPendingRename } from '../../../engine/operations/pending-rename.ts';
import type { Plan } from '../../../engine/plan.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { appWithOwnerOf } from '../../tenants/index.ts';
import { admitPlacement, admitRelease } from './admit.ts';
import { settingsOfDeploy } from './adoption.ts';
import { recordUpdateFor } from './commit.ts';
import { fetchRelease, inspectRelease, surveyMasters } from './gather.ts';
import { assertLabelsSupported } from './label-support.ts';
import { planRelease } from './plan.ts';
import { IMAGE_VOLUMES_TITLE, imageVolumesAction, prepareImages } from './prepare-images.ts';
import { sameCommitHint } from './same-commit-hint.ts';
import { assertProvidersPresent, reconsiderNodes } from './shared-resources.ts';
import type {
  AdmittedDeploy,
  DeployDeps,
  FetchedDeploy,
  LockedAppState,
  ReleaseSpec,
  RequestedDeploy,
} from './stages.ts';
import { admitWitnesses } from './witnesses.ts';

/** Returns the release to deploy, or throws a CoveyError if the request cannot be fulfilled. */
type ResolveSpec = (state: LockedAppState) => ReleaseSpec | Promise<ReleaseSpec>;

/**
 * Deploys a release, or only shows the plan in a dry run. Deploy, move, rollback and failover differ
 * only in their `resolveSpec`. Nothing that is running changes before the plan runs. Repeating the
 * ID of a committed request does nothing.
 */
export async function deployRelease(
  deps: DeployDeps,
  operation: AppOperation,
  resolveSpec: ResolveSpec,
): Promise<void> {
  const { app, requestId, signal, dryRun } = operation;
  const records = await loadRecords(deps.kv, signal);
  // An unreadable record would look like a new app, whose commit Consul would then reject.
  assertRecordReadable(records, app);
  const existing = records.readable.find(({ name }) => name === app);
  if (existing?.record.deploy_id === requestId && !dryRun)
    return operation.repeated(requestId, existing.index);

  if (!existing) await assertNoPendingRename(deps.kv, operation);
  const requested = await resolveDeployRequest(deps, operation, { records, existing }, resolveSpec);
  const { spec, fetch, viewer } = requested;
  // A move would leave a partial copy on the old master, from which a failover could start later.
  if (existing && spec.master !== existing.record.master) assertNotImporting(existing, 'move');
  if (existing && !spec.importing) assertNotImporting(existing, 'deploy');
  const hint = sameCommitHint(spec.settings === undefined ? existing?.record : undefined, spec);
  // Redact here, because errors are stored in the history, which outlives the other apps' records.
  const tenantView = viewer && tenantViewOf(viewer, [...records.readable, ...records.unreadable]);
  let plan: Plan;
  let update: RecordUpdate;
  let imagesAction: ReturnType<typeof imageVolumesAction>;
  let { master } = spec;
  // The release is admitted before its placement, because a rejected release needs no survey.
  const inspect = async (fetched: FetchedDeploy) => admitRelease(deps, await inspectRelease(deps, fetched));
  const place = async (release: AdmittedDeploy) => {
    await assertProvidersPresent(deps, release);
    return admitPlacement(deps, await surveyMasters(release));
  };
  const admit = async (fetched: FetchedDeploy) => place(await inspect(fetched));
  try {
    const fetched = await fetchRelease(deps, requested);
    hint.onFetched(fetched.commit);
    let release = await inspect(fetched);
    const nodes = await reconsiderNodes(deps, release);
    if (nodes?.master === master)
      release = await admitRelease(deps, { ...release, spec: { ...spec, ...nodes } });
    else if (nodes) {
      await operation.forget(master, 'fetch', fetch);
      master = nodes.master;
      release = await inspect(await fetchRelease(deps, { ...requested, spec: { ...spec, ...nodes } }));
    }
    await assertLabelsSupported(deps, release);
    const admitted = await place(release);
    imagesAction = imageVolumesAction(admitted);
    const placed = imagesAction ? await prepareImages(admitted, imagesAction, admit) : admitted;

    const planned = await planRelease(deps, placed, tenantView);
    plan = planned.plan;
    update = recordUpdateFor(placed, planned);
  } catch (error) {
    if (imagesAction) await operation.forget(master, IMAGE_VOLUMES_TITLE, imagesAction);
    await operation.forget(master, 'fetch', fetch);
    throw hint.explain(tenantView ? redactError(error, tenantView.redact) : error);
  }

  // Run the plan, which commits the update or is undone.
  await operation.execute(plan, existing, update, requestId).catch((error: unknown) => {
    throw hint.explain(error);
  });
  if (dryRun) await operation.forget(master, 'fetch', fetch);
}

/** Resolves the spec, and describes the deploy before its first step. */
export async function resolveDeployRequest(
  deps: DeployDeps,
  operation: AppOperation,
  { records, existing }: Omit<LockedAppState, 'live'>,
  resolveSpec: ResolveSpec,
): Promise<RequestedDeploy> {
  const { app, requestId, dryRun, tenant } = operation;
  const members = await deps.members();
  const state = { records, existing, live: liveMemberNames(members) };
  const spec = await resolveSpec(state);
  const { project, repoUrl, branch } = spec.identity;
  // Two names such as `my-shop` and `myshop` have one project. A restore has not checked that yet.
  if (!existing && records.readable.some(({ name }) => projectOf(name) === project))
    throw new CoveyError('conflict', `${app} would share the compose project ${project} with another app.`, {
      hint: 'Choose a name that differs in its lowercase letters or digits, or destroy the other app.',
    });
  const settings = await settingsOfDeploy(operation, spec, existing?.record);
  const owned = appWithOwnerOf({ existing, records, spec });
  const owner = owned ? owned.record.owner : tenant?.name;
  const releaseSettings = releaseSettingsOf(app, {
    settings,
    owner,
    domains: existing?.record.domains,
    protection: spec.protection ?? existing?.record.protection,
  });
  const source = gitSourceOf({ repo_url: repoUrl, branch, settings });
  // A later upload may have failed to deploy, so an uploaded app has no "newest" commit.
  const uploaded = settings?.source?.kind === 'upload' ? settings.source.commit : '';
  // A dry run gets its own directory, because the running release may have the same request ID.
  const deployId = dryRun ? randomUUID() : requestId;
  return {
    ...state,
    operation,
    spec,
    members: admitWitnesses(deps, spec, existing?.record, members),
    settings,
    old: existing?.record,
    others: records.readable.filter(({ name }) => name !== spec.identity.name),
    course: {
      before: existing?.record,
      isTakeover: spec.data.from === 'replicas',
      isRollback: spec.target !== undefined,
      sharedStorage: spec.sharedStorage,
    },
    fetch: {
      kind: 'fetch',
      folder: deployDirectory(deps.deployRoot, app, { deploy_id: deployId, deploy_date: '' }),
      project,
      ...source,
      commit: spec.commit || uploaded,
      from: '',
      hosts: (spec.preview ?? existing?.record.trial)?.hosts,
      ...(releaseSettings && {
        settings: { ...releaseSettings, ...(spec.acceptDefaults && { acceptDefaults: true }) },
      }),
    },
    viewer: tenant && { tenant: tenant.name, members, requested: `${app} ${source.repo}` },
  };
}
