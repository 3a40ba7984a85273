import { randomUUID } from 'node:crypto';
import { restrictedSitesIn } from '../../../app/description/protect-row.ts';
import { withOpenedPorts } from '../../../app/entrances/safe-settings.ts';
import { projectOf } from '../../../app/identity.ts';
import { previewCodeSourceOf } from '../../../app/preview.ts';
import { type AppRecord, deployDirectory } from '../../../app/record.ts';
import { gitSourceOf, releaseSettingsOf } from '../../../app/settings/settings.ts';
import { assertNotImporting } from '../../../app/stopped.ts';
import { reportedPeers } from '../../../cluster/node-support.ts';
import { assertRecordReadable, loadRecords } from '../../../cluster/records.ts';
import { redactError, tenantViewOf } from '../../../cluster/tenant-view.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import { assertAccessKept } from '../../../engine/operations/access-check.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { assertNoPendingRename } from '../../../engine/operations/pending-rename.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { appWithOwnerOf } from '../../tenants/index.ts';
import { withKeptRelease, withOriginalSecrets } from '../rehearsal/kept-rehearsal.ts';
import { withClosedEntrances } from './access.ts';
import { admitPlacement, admitRelease, admitWitnesses, assertVolumesPresent } from './admit.ts';
import { settingsOfDeploy } from './adoption.ts';
import { prepareFailover } from './failover.ts';
import { fetchRelease, inspectRelease, surveyMasters } from './gather.ts';
import { gatherFromCluster, type PlannedRelease, planRelease } from './plan.ts';
import { IMAGE_VOLUMES_TITLE, imageVolumesAction, prepareImages } from './prepare-images.ts';
import { withPrefixedNewHosts } from './preview.ts';
import { areAllUpgraded, withOwnProxyNetwork } from './proxy-network.ts';
import { withReleaseOfReplicas } from './replica-release.ts';
import { assertProvidersPresent, reconsiderNodes } from './shared-resources.ts';
import type {
  AdmittedDeploy,
  DeployDeps,
  FetchedDeploy,
  LockedAppState,
  RequestedDeploy,
  ResolveSpec,
} from './stages.ts';
import { withWholeMounts } from './whole-mounts.ts';

/**
 * Deploys a release, or only shows the plan in a dry run. Deploy, move and rollback differ only in
 * their `resolveSpec`, and a failover also in `prepareFailover`. Nothing that is running changes
 * before the plan runs. Repeating the ID of a committed request does nothing.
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
  await withOriginalSecrets(deps, requested, () => prepareAndRun(deps, requested));
}

async function prepareAndRun(deps: DeployDeps, requested: RequestedDeploy): Promise<void> {
  const { operation, existing, spec, fetch } = requested;
  const { requestId, dryRun } = operation;
  // A move would leave a partial copy on the old master, from which a failover could start later.
  if (existing && spec.master !== existing.record.master) assertNotImporting(existing, 'move');
  if (existing && !spec.importing) assertNotImporting(existing, 'deploy');
  const hint = sameCommitHint(spec.settings === undefined ? existing?.record : undefined, spec);
  const { plan, update, input } = await prepareRelease(deps, requested, hint.onFetched).catch(
    (error: unknown) => {
      throw hint.explain(error);
    },
  );

  // Run the plan, which commits the update or is undone.
  await operation.execute(plan, existing, update, requestId).catch((error: unknown) => {
    throw hint.explain(error);
  });
  if (dryRun) await operation.forget(input.record.master, 'fetch', fetch);
}

/** Fetches, checks and plans a release. After an error, the fetched release and its images are removed. */
export async function prepareRelease(
  deps: DeployDeps,
  requested: RequestedDeploy,
  onCommit: Fetched['onCommit'] = () => undefined,
): Promise<PlannedRelease> {
  const { operation, spec, fetch, tenantView } = requested;
  const fetched: Fetched = { master: spec.master, onCommit };
  try {
    return await (spec.data.from === 'replicas'
      ? prepareFailover(deps, requested, onCommit)
      : prepareDeploy(deps, requested, fetched));
  } catch (error) {
    if (fetched.imagesAction)
      await operation.forget(fetched.master, IMAGE_VOLUMES_TITLE, fetched.imagesAction);
    await operation.forget(fetched.master, 'fetch', fetch);
    // Redact here, because errors are stored in the history, which outlives the other apps' records.
    throw tenantView ? redactError(error, tenantView.redact) : error;
  }
}

/** The release and the images that a deploy has fetched so far, which are removed if no plan runs. */
interface Fetched {
  master: string;
  imagesAction?: ReturnType<typeof imageVolumesAction>;
  onCommit(commit: string): void;
}

/** Fetches, checks and plans a release. A check that a failover needs belongs in `prepareFailover` too. */
async function prepareDeploy(
  deps: DeployDeps,
  requested: RequestedDeploy,
  fetched: Fetched,
): Promise<PlannedRelease> {
  const { operation, spec, fetch } = requested;
  // The release is admitted before its placement, because a rejected release needs no survey.
  const inspect = async (deploy: FetchedDeploy) => admitRelease(deps, await inspectRelease(deps, deploy));
  const place = async (deploy: AdmittedDeploy) => {
    await assertProvidersPresent(deps, deploy);
    const placed = await admitPlacement(deps, await surveyMasters(deploy));
    assertVolumesPresent(placed);
    return placed;
  };
  const admit = async (deploy: FetchedDeploy) => place(await inspect(deploy));

  const first = await fetchRelease(deps, requested);
  fetched.onCommit(first.commit);
  let release = await inspect(first);
  // Some settings depend on the release, which is then fetched again with them.
  let current = requested;
  let adjusted = withPrefixedNewHosts(current, release.record) ?? withClosedEntrances(current, release);
  while (adjusted) {
    current = adjusted;
    release = await inspect(await fetchRelease(deps, current));
    adjusted = withClosedEntrances(current, release);
  }
  assertAccessKept(operation, release.access, release.record);
  const nodes = await reconsiderNodes(deps, release);
  if (nodes?.master === spec.master)
    release = await admitRelease(deps, { ...release, spec: { ...current.spec, ...nodes } });
  else if (nodes) {
    await operation.forget(spec.master, 'fetch', fetch);
    fetched.master = nodes.master;
    release = await inspect(await fetchRelease(deps, { ...current, spec: { ...current.spec, ...nodes } }));
  }
  const admitted = await place(release);
  fetched.imagesAction = imageVolumesAction(admitted);
  const placed = fetched.imagesAction ? await prepareImages(admitted, fetched.imagesAction, admit) : admitted;
  return planRelease(deps, await gatherFromCluster(deps, placed));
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
  const requested = withKeptRelease(await resolveSpec(state), existing);
  const spec = await withReleaseOfReplicas(deps, operation, requested, existing);
  const { project, repoUrl, branch } = spec.identity;
  // Two names such as `my-shop` and `myshop` have one project. A restore has not checked that yet.
  if (!existing && records.readable.some(({ name }) => projectOf(name) === project))
    throw new CoveyError('conflict', `${app} would share the compose project ${project} with another app.`, {
      hint: 'Choose a name that differs in its lowercase letters or digits, or destroy the other app.',
    });
  const stored = await settingsOfDeploy(operation, spec, existing?.record);
  const change = { spec, old: existing?.record, peers: reportedPeers(deps.gossip, members) };
  const settings = withWholeMounts(
    withOwnProxyNetwork(stored && withOpenedPorts(stored, operation.opens), change),
    {
      ...change,
      mayConvert: areAllUpgraded(change.peers),
    },
  );
  const owned = appWithOwnerOf({ existing, records, spec });
  const owner = owned ? owned.record.owner : tenant?.name;
  const releaseSettings = releaseSettingsOf(app, {
    settings,
    owner,
    domains: existing?.record.domains,
    protection: spec.changes?.protect
      ? restrictedSitesIn(spec.changes.protect).map((site) => ({ site }))
      : (spec.protection ?? existing?.record.protection),
  });
  const preview = spec.preview ?? existing?.record.trial;
  const source =
    previewCodeSourceOf({ trial: preview, settings }, records.readable) ??
    gitSourceOf({ repo_url: repoUrl, branch, settings });
  // A later upload may have failed to deploy, so an uploaded app has no "newest" commit.
  const uploaded = settings?.source?.kind === 'upload' ? settings.source.commit : '';
  // A dry run gets its own directory, because the running release may have the same request ID.
  const deployId = dryRun ? randomUUID() : requestId;
  const viewer = tenant && { tenant: tenant.name, members, requested: `${app} ${source.repo}` };
  return {
    ...state,
    operation,
    spec,
    members: admitWitnesses(deps, spec, existing?.record, members),
    settings,
    old: existing?.record,
    others: records.readable.filter(({ name }) => name !== spec.identity.name),
    considered: state.live,
    claimContext: {
      before: existing?.record,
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
      hosts: preview?.hosts,
      ...(preview?.offline && { offline: true }),
      ...(preview?.rehearsal && { isRehearsal: true }),
      ...(releaseSettings && {
        settings: {
          ...releaseSettings,
          ...(spec.acceptDefaults && { acceptDefaults: true }),
          ...(preview && !existing && { previewOf: preview.of }),
        },
      }),
    },
    viewer,
    tenantView: viewer && tenantViewOf(viewer, [...records.readable, ...records.unreadable]),
  };
}

/**
 * A move also deploys the branch's newest commit, which may be why it fails. Call `onFetched` with
 * the commit that is deployed; `explain` then adds `--same-commit` to the hint of an error.
 * @param requested `commit` is empty for the newest commit of the branch
 */
function sameCommitHint(
  running: Pick<AppRecord, 'master' | 'commit'> | undefined,
  requested: { master: string; commit: string },
) {
  let advice: string | undefined;
  return {
    onFetched(commit: string): void {
      if (running?.commit === undefined || running.commit === commit) return;
      if (requested.commit !== '' || requested.master === running.master) return;
      advice = `The move also tried to deploy a newer commit, ${commit.slice(0, 10)}. To move the running commit ${running.commit.slice(0, 10)} instead, add \`--same-commit\`.`;
    },
    explain(thrown: unknown): unknown {
      const { code, message, hint } = asCoveyError(thrown);
      if (advice === undefined || code === 'cancelled') return thrown;
      // The message is that of the step that failed.
      return new CoveyError(code, message, { cause: thrown, hint: hint ? `${hint}\n${advice}` : advice });
    },
  };
}
