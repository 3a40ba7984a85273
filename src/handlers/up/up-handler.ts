import { isDeepStrictEqual } from 'node:util';
import type { Tenant } from '../../access/people.ts';
import { changesOf, parseSettingChanges, withReleaseChanges } from '../../app/description/apply.ts';
import type { Description } from '../../app/description/table.ts';
import { entrancesOpenedBy } from '../../app/entrances/names.ts';
import { namedAppSource, normaliseRepo } from '../../app/identity.ts';
import { isTooSmallForFailover } from '../../app/protection-goal.ts';
import { isPushedRepo } from '../../app/pushed.ts';
import type { AppRecord } from '../../app/record.ts';
import { withDefaultDomain } from '../../app/settings/change.ts';
import { assertNewAppName } from '../../app/settings/name.ts';
import { hasRestrictedSite } from '../../app/settings/routes/labels/exposed.ts';
import { undecidedLabelsOf } from '../../app/settings/routes/labels/undecided.ts';
import { type AppSettings, gitSourceOf, isSameSettings } from '../../app/settings/settings.ts';
import { defaultHostFor } from '../../cluster/base-domain.ts';
import { assertNodesHaveVersion, reportedPeers } from '../../cluster/node-support.ts';
import { appNeeds, appSizes, nodeCandidates } from '../../cluster/placement/cluster-nodes.ts';
import {
  type AppRecords,
  assertRecordReadable,
  type ExistingRecord,
  loadRecords,
} from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import type { Member } from '../../consul/members.ts';
import type { AppOperation } from '../../engine/operations/operation.ts';
import { assertMaster, liveMember } from '../../engine/operations/placement.ts';
import { streamMessages } from '../../engine/operations/progress.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import type { Git } from '../../git/git.ts';
import type { Problem } from '../../lib/problem.ts';
import { type AppNodes, withNewApps } from '../../placement/candidates.ts';
import { chooseNodes } from '../../placement/choose-nodes.ts';
import type { StreamHandler } from '../../rpc/handler.ts';
import { changeReplica, type DeployDeps, deployOrRehearse, type ReleaseSpec } from '../apps/index.ts';
import { loadSettingsDocument, parseLimitsSetting } from '../config/index.ts';
import { assertServesProtected, protectionWithRequested, rulesOfNewTemplateApp } from '../routes/index.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import type { HostDnsChecks } from '../sites/index.ts';
import { assertAppNameVacant, loadAppOwner, reserveAppName, resolveAppIdentity } from '../tenants/index.ts';
import { configure, isConfiguration, variableEditOf, withRequestedNodes } from './requested-changes.ts';
import { assertImportAllowed, importFieldsOf } from './requested-import.ts';
import {
  acceptedWarningsAfter,
  assertWarningIds,
  changesProtection,
  requestedGoal,
  requestedRelease,
  requestedStop,
} from './requested-settings.ts';
import { assertVariableServicesExist, ineffectiveVariableWarnings } from './requested-variables.ts';
import { reserveNodes } from './reserved-nodes.ts';

export interface UpDeps extends DeployDeps, Pick<HostDnsChecks, 'checkNewHosts'> {
  variables: Pick<SecretsFeature['variables'], 'change' | 'isUnchanged'>;
  git: Pick<Git, 'resolve' | 'defaultBranch'>;
}

/** A request with its parsed `settings`. */
type ParsedUp = UpRequest & { changes: Description };

/** A valid request, with the release that it results in. Its variables are not stored yet. */
interface ResolvedUp {
  spec: ReleaseSpec & { settings: AppSettings };
  owner: Tenant | undefined;
  members: readonly Member[];
  warnings: readonly Problem[];
}

/** Handles `Up`, which changes an app's source and settings, and deploys the result. */
export function upHandler(deps: UpDeps): StreamHandler<UpRequest, Progress> {
  return (received, call) =>
    streamMessages(async (emit) => {
      const { app } = received;
      const changes = parseSettingChanges(received.settings);
      const baseRequest = {
        ...commonRequestFields(call, { ...received, open: entrancesOpenedBy(received) }, emit),
        refusesDataRisks: received.refuseDataRisks,
      };
      if (isConfiguration(received, changes)) return configure(deps, { ...baseRequest, app }, changes);
      const sourced = await withDefaultBranch(deps, received, call.signal);
      const records = await loadRecords(deps.kv, call.signal);
      const record = records.readable.find(({ name }) => name === app)?.record;
      const request = { ...(await withRequestedNodes(sourced, changes, record)), changes };
      // A repeated request may no longer be valid, for example because it has removed its domain.
      const isRepeated = record?.deploy_id === baseRequest.requestId;
      // A request that fails here leaves no lock and no history.
      const resolved = isRepeated ? undefined : await resolveUp(deps, request, records, baseRequest);
      if (
        record &&
        resolved &&
        (await changesOnlyProtection(deps, request, { ...resolved, record }, call.signal))
      ) {
        const { master, slave } = resolved.spec;
        const goalOf = (current: AppRecord) =>
          requestedGoal(request, current, isTooSmallForFailover(resolved.members));
        return changeReplica(deps, { ...baseRequest, app }, { master, slave, goalOf });
      }
      await deployOrRehearse(deps, {
        request: { ...baseRequest, app, kind: 'deploy', ...(request.adopt && { action: 'adopt' }) },
        rehearsal: request.rehearsal,
        rehearsalId: request.rehearsalId,
        resolveSpec: async (locked, operation) => {
          // Resolve again only if the request has waited for the lock, if the cluster has changed, or for a new app.
          const reserves = !locked.existing && !operation.dryRun;
          const isCurrent =
            resolved &&
            !reserves &&
            !operation.hasWaited &&
            isDeepStrictEqual([locked.records, locked.live], [records, liveMemberNames(resolved.members)]);
          const current = isCurrent
            ? resolved
            : await resolveUp(deps, request, locked.records, operation, reserves);
          return completeSpec(deps, request, current, {
            operation,
            existing: locked.existing,
            by: baseRequest.by,
          });
        },
      });
    });
}

async function withDefaultBranch(
  { git }: UpDeps,
  request: UpRequest,
  signal: AbortSignal,
): Promise<UpRequest> {
  const { source } = request;
  if (!source?.repo || source.upload || source.branch || isPushedRepo(source.repo)) return request;
  const branch = await git.defaultBranch(normaliseRepo(source.repo), { signal });
  return { ...request, source: { ...source, branch } };
}

/** Whether the request changes the slave or the protection goal, and nothing that the app runs. */
async function changesOnlyProtection(
  { variables, git }: UpDeps,
  request: ParsedUp,
  { record, spec, owner }: ResolvedUp & { record: AppRecord },
  signal: AbortSignal,
): Promise<boolean> {
  if (request.requestId === record.replica_request_id) return true;
  if (request.protect.length > 0 || request.open.length > 0 || request.forceRecreate) return false;
  if (request.rehearsal || request.rehearsalId) return false;
  if (Object.keys(request.changes).some((key) => key !== 'master' && key !== 'replica')) return false;
  if (request.adopt || request.import || request.update || !changesProtection(request, record)) return false;
  if (spec.stopped !== undefined) return false;
  const source = record.settings?.source;
  // Only the first upload of a directory contains its data.
  const isSameUpload =
    source?.kind === 'upload' && [source.commit, source.without_data].includes(spec.commit);
  const settings = isSameUpload ? { ...spec.settings, source } : spec.settings;
  if (spec.master !== record.master || !isSameSettings(settings, record.settings)) return false;
  const scope = { app: request.app, owner: owner?.name };
  if (
    request.variables &&
    !(await variables.isUnchanged(scope, spec.settings.variables, request.variables, signal))
  )
    return false;
  const { repo, branch } = gitSourceOf(record);
  return isSameUpload || (spec.commit || (await git.resolve(repo, branch, { signal }))) === record.commit;
}

const NO_VARIABLE_CHANGES = { files: [], unset: [], set: [], generate: [] };

/** Adds the parts that need the app's lock: data files, stored variables, and the review of the record. */
async function completeSpec(
  deps: UpDeps,
  request: ParsedUp,
  resolved: ResolvedUp,
  { operation, existing, by }: { operation: AppOperation; existing: ExistingRecord | undefined; by: string },
): Promise<ReleaseSpec> {
  const { app } = request;
  const { tenant, dryRun, signal } = operation;
  const { spec, owner } = resolved;
  let { settings } = spec;
  // An import copies directories only.
  if (!request.import && !existing?.record.importing)
    settings = { ...settings, finds_data_files: true, stores_configs: true };
  // A change of the variables or domains must not move a served container to another network. Nor may
  // a deploy open the port of a private site on the master.
  const mayChangeNetworks =
    !existing?.record.domains.length || (Boolean(request.source) && !hasRestrictedSite(existing.record));
  if (mayChangeNetworks) settings = { ...settings, keeps_host_network: true };
  // A tenant's quota has its own defaults.
  if (!owner) settings = await withDefaultLimits(deps, settings, signal);
  const edit = variableEditOf(app, settings, request.changes);
  if (request.variables || edit) {
    const { variables: current, ...others } = settings;
    const scope = { app, owner: owner?.name };
    const variables = await deps.variables.change(
      scope,
      current,
      request.variables ?? NO_VARIABLE_CHANGES,
      by,
      signal,
      edit,
    );
    settings = { ...others, ...(variables && { variables }) };
  }
  const isNewTemplateApp = !existing && Boolean(request.source?.template);
  return {
    ...spec,
    settings,
    ...(isNewTemplateApp && { protection: rulesOfNewTemplateApp(request, spec.protection ?? []) }),
    review: async (record, { summary }) => {
      assertVariableServicesExist(request, summary);
      const newHosts = record.domains.filter((host) => !existing?.record.domains.includes(host));
      const { dns, warnings } = await deps.checkNewHosts(newHosts, record);
      if (!dryRun) assertServesProtected(request, record);
      if (tenant && !existing && !dryRun) await reserveAppName(deps.kv, app, tenant, signal);
      // The default rule of a template ends after the setup, so it cannot replace a label.
      const lastingRules = isNewTemplateApp ? spec.protection : record.protection;
      const undecidedLabels = undecidedLabelsOf(summary?.siteLabels, lastingRules);
      const variableWarnings = ineffectiveVariableWarnings(request, spec.settings, summary);
      return { dns, undecidedLabels, warnings: [...resolved.warnings, ...warnings, ...variableWarnings] };
    },
    recordFields: (_, plan) => ({
      accepted_warnings: acceptedWarningsAfter(request, plan.warnings, existing?.record),
    }),
  };
}

async function withDefaultLimits(
  { kv }: UpDeps,
  { default_limits: _, ...settings }: AppSettings,
  signal: AbortSignal,
): Promise<AppSettings> {
  const text = (await loadSettingsDocument(kv, signal))?.settings.limits?.value;
  return text === undefined ? settings : { ...settings, default_limits: parseLimitsSetting(text) };
}

/**
 * Validates the request against the records and the nodes.
 * @param reserves makes concurrent deploys count the chosen nodes. Without it, nothing is changed.
 */
async function resolveUp(
  deps: UpDeps,
  request: ParsedUp,
  records: AppRecords,
  { tenant, caller, signal }: Pick<AppOperation, 'tenant' | 'caller' | 'signal'>,
  reserves = false,
): Promise<ResolvedUp> {
  const { app } = request;
  assertRecordReadable(records, app);
  const existing = records.readable.find(({ name }) => name === app);
  assertImportAllowed(request, existing);
  assertWarningIds(request);
  const { settings: flagged, commit } = requestedRelease(request, existing);
  const settings = await withReleaseChanges(app, flagged, request.changes);
  if (!existing) assertNewAppName(app);
  // An adopted app keeps its repository and branch.
  const stored = existing && { repo: existing.record.repo_url, branch: existing.record.branch };
  const identity = resolveAppIdentity(tenant, stored ?? namedAppSource(app), records);

  const members = await deps.members();
  if (settings.overrides)
    assertNodesHaveVersion('0.6.0', reportedPeers(deps.gossip, members), 'These settings need');
  if (tenant && !existing) await assertAppNameVacant(deps, { app, tenant, records }, signal);
  assertMaster(existing, liveMemberNames(members), { fromReplica: false });
  for (const role of ['master', 'slave'] as const)
    if (request[role]) liveMember(role, request[role], members);
  const owner = await loadAppOwner(deps, existing, tenant, signal);
  // Adopting changes only how the app is described. A missing slave is added by a later request.
  const current = existing && { ...existing.record, ...(request.adopt && { slave_lost: false }) };
  const nodes = deps.memory.nodes();
  const recorded = nodeCandidates({ members, nodes, apps: records.readable });
  let candidates = recorded;
  const needs = appNeeds(existing && appSizes(nodes).get(app), owner);
  let chosen = chooseNodes(request, current, candidates, needs);
  if (reserves) {
    const choose = (reserved: readonly AppNodes[]) => {
      candidates = withNewApps(recorded, reserved);
      chosen = chooseNodes(request, current, candidates, needs);
      return chosen;
    };
    await reserveNodes(deps, { app, recorded: records.readable.map(({ name }) => name) }, choose, signal);
  }
  const { master, slave } = chosen;

  const defaultHost =
    existing || request.changes.domains
      ? undefined
      : await defaultHostFor(deps.kv, { app, owner, records }, signal);
  return {
    spec: {
      identity,
      commit,
      master,
      slave,
      chooseNodes: (releaseNeeds) => {
        chosen = chooseNodes(request, current, candidates, { ...needs, ...releaseNeeds });
        return chosen;
      },
      declinesSlave: request.noSlave,
      changes: changesOf(request.changes, 'app'),
      chosenKeys: (['failover', 'durable'] as const).filter((key) => request[key] !== ''),
      protection_goal: requestedGoal(request, existing?.record, isTooSmallForFailover(members)),
      settings: defaultHost === undefined ? settings : withDefaultDomain(settings, defaultHost),
      ...(await protectionWithRequested(deps.kv, request, existing?.record, {
        isTenant: Boolean(tenant),
        signal,
      })),
      acceptDefaults: request.acceptDefaults,
      sharedStorage: request.share,
      listsProblems: request.listProblems,
      update: request.update,
      forceRecreate: request.forceRecreate,
      images: null,
      refresh: Boolean(request.source),
      data: { from: 'volumes' },
      stopped: requestedStop(request, existing?.record, caller?.name ?? deps.node),
      ...importFieldsOf(request, { existing, owner: owner?.name ?? '', by: caller?.name ?? deps.node }),
    },
    owner,
    members,
    get warnings() {
      return chosen.warnings;
    },
  };
}
