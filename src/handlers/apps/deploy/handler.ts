import { withoutUrlCredentials } from '../../../access/repositories.ts';
import { parseSettingChanges } from '../../../app/description/apply.ts';
import { type Identity, nameInAddress } from '../../../app/identity.ts';
import { goalAfterSlaveChoice } from '../../../app/protection-goal.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import {
  assertRecordReadable,
  type ExistingRecord,
  findApp,
  loadRecord,
  loadRecords,
} from '../../../cluster/records.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { assertMaster, liveMember, resolvePlacement } from '../../../engine/operations/placement.ts';
import { streamMessages } from '../../../engine/operations/progress.ts';
import { commonRequestFields } from '../../../engine/operations/request.ts';
import type { AppImage__Output as AppImage } from '../../../generated/covey/v1/AppImage.ts';
import type { DeployRequest__Output } from '../../../generated/covey/v1/DeployRequest.ts';
import type { Progress } from '../../../generated/covey/v1/Progress.ts';
import { assertBranch, assertRepo } from '../../../git/names.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import type { StreamHandler } from '../../../rpc/handler.ts';
import { queryAppImages } from '../../images/index.ts';
import { resolveAppIdentity } from '../../tenants/index.ts';
import { createLostMasterCheck } from '../lost-master.ts';
import { deployOrRehearse } from '../rehearsal/deploy-or-rehearse.ts';
import { changeReplica } from '../replica/change.ts';
import { replicaChangeOfDeploy } from '../replica/requested.ts';
import { failoverRequestFields } from './failover.ts';
import { linksToNewCopies } from './linked-copies.ts';
import { previewDataSourceOf, resolvePreview } from './preview.ts';
import { parseImageDigests } from './selected-images.ts';
import type { DeployDeps, RequestedRelease } from './stages.ts';

/**
 * Handles `Deploy`, which deploys an app or moves it with its data. If the master is lost, it can
 * fail over to the replicas instead.
 */
export function deployHandler(deps: DeployDeps): StreamHandler<DeployRequest__Output, Progress> {
  return (request, call) =>
    streamMessages(async (emit) => {
      const baseRequest = commonRequestFields(call, request, emit);
      const live = await validateRequest(deps, request);
      const changes = parseSettingChanges(request.settings);
      const records = await loadRecords(deps.kv, call.signal);
      const identity = resolveAppIdentity(call.caller.tenant, request, records);
      const { name: app } = identity;
      assertRecordReadable(records, app);
      const assertNotRunning = createLostMasterCheck(deps, call.signal);
      const resolveTarget = async (existing: ExistingRecord | undefined, alive: readonly string[]) => {
        if (!existing && !request.trial) assertCreatable(identity);
        const placement = resolvePlacement(request, existing);
        assertMaster(existing, alive, request);
        if (existing && request.fromReplica) await assertNotRunning(existing, alive);
        // A move or a drain also omits the slave, but only because the app has none.
        const declinesSlave =
          request.noSlave || (!request.slave && request.master === existing?.record.master);
        return {
          ...placement,
          declinesSlave,
          protection_goal: existing && goalAfterSlaveChoice(existing.record, request),
          commit: request.sameCommit ? runningCommit(app, existing, request) : '',
        };
      };
      // This check is repeated under the lock. Running it here as well keeps a rejected failover
      // from abandoning the undo of an earlier operation on the master.
      const found = records.readable.find(({ name }) => name === app);
      const target = await resolveTarget(found, live);
      const isRehearsed = Boolean(request.rehearsal || request.rehearsalId);
      const change =
        found && !isRehearsed && !request.settings && replicaChangeOfDeploy(request, found.record, target);
      if (change) return changeReplica(deps, { ...baseRequest, app }, change);
      const { update, fromReplica, newestImages: newest } = request;
      // A request for anything besides newer images is deployed even if no image is newer.
      const hasNoOtherChange =
        !request.master && !request.slave && !request.noSlave && !update && !fromReplica;
      const isUpdate = newest && request.sameCommit && hasNoOtherChange;
      const imageDigests = parseImageDigests(request.imageDigests, isUpdate);
      const failover = fromReplica && failoverRequestFields(app, records);
      const source = previewDataSourceOf(request, { records, identity, tenant: call.caller.tenant });
      const operationRequest = {
        ...baseRequest,
        app,
        kind: 'deploy',
        ...failover,
        ...source,
        isUpdate,
      } as const;
      const isFinished = async (operation: AppOperation): Promise<boolean> => {
        // The app's source may have changed while the request waited for the lock.
        const current = await loadRecords(deps.kv, operation.signal);
        if (resolveAppIdentity(call.caller.tenant, request, current).name !== app)
          throw new CoveyError('conflict', `The source or the name of ${app} has just been changed.`, {
            hint: 'Nothing was deployed. Run `covey app list` to see the current sources.',
          });
        const hasChosenImages =
          request.rehearsalId || Object.keys(request.rehearsal?.images ?? {}).length > 0;
        return isUpdate && !hasChosenImages && (await finishIfUpToDate(deps, operation));
      };
      const resolveSpec: RequestedRelease['resolveSpec'] = async (state, operation) => ({
        identity,
        update,
        images: null,
        newest,
        imageDigests,
        changes,
        ...(await resolveTarget(state.existing, state.live)),
        ...(request.trial &&
          (await resolvePreview(
            deps,
            { ...request.trial, rehearsalId: request.rehearsalId },
            { ...state, identity, operation, by: baseRequest.by },
          ))),
        ...(request.trial &&
          !state.existing && {
            links: await linksToNewCopies(deps, findApp(state.records, request.trial.of), {
              operation,
              by: baseRequest.by,
              copiesData: request.trial.copyLinkedData || request.rehearsalId !== '',
            }),
          }),
        data: { from: fromReplica ? 'replicas' : 'volumes' },
      });
      const rehearsalId = request.trial ? '' : request.rehearsalId;
      const { rehearsal } = request;
      await deployOrRehearse(deps, {
        request: operationRequest,
        rehearsal,
        rehearsalId,
        resolveSpec,
        isFinished,
      });
    });
}

/** Only `Up` creates an app with an address of `namedAppSource`, because it needs settings. */
function assertCreatable({ name, repoUrl }: Identity): void {
  if (nameInAddress(repoUrl) === undefined) return;
  throw new CoveyError('not-found', `There is no app ${name}, and ${repoUrl} is not a git repository.`, {
    hint: 'Create the app with `covey up`.',
  });
}

/** Validates the request before any node is contacted. Returns the names of the live nodes. */
async function validateRequest(
  deps: Pick<ClusterContext, 'members'>,
  { repo, branch, master, slave }: DeployRequest__Output,
): Promise<string[]> {
  const members = await deps.members();
  assertRepo(repo);
  assertBranch(branch);
  if (master) liveMember('master', master, members);
  if (slave) liveMember('slave', slave, members);
  return liveMemberNames(members);
}

/**
 * Returns the commit that the app runs.
 * @throws CoveyError `not-found` for a new app, `refused` if the record names no commit
 */
function runningCommit(
  app: string,
  existing: ExistingRecord | undefined,
  { repo, branch, master, fromReplica }: DeployRequest__Output,
): string {
  if (existing === undefined)
    throw new CoveyError('not-found', `There is no app ${app}, so it has no running commit.`, {
      hint: 'Deploy the app without `--same-commit`.',
    });
  if (existing.record.commit !== undefined) return existing.record.commit;
  throw new CoveyError(
    'refused',
    `The running commit of ${app} is unknown, because another program wrote its record.`,
    {
      hint: fromReplica
        ? `To fail over with the newest commit of its branch, run \`covey app deploy ${shellQuote(withoutUrlCredentials(repo))} ${shellQuote(branch)} --master ${master} --from-replica\`.`
        : 'Deploy the app once without `--same-commit`, which records the commit.',
    },
  );
}

/** Timeout for querying an app's registries. It is long because the update needs them anyway. */
const REGISTRY_TIMEOUT_MS = 40_000;

/**
 * Returns true if all of the app's images are up to date. In that case it has already reported this
 * and the operation's outcome, so the caller has nothing left to do.
 * Errors: `unavailable` if no registry has a newer image but some are unreachable.
 */
export async function finishIfUpToDate(
  { kv, peer }: Pick<ClusterContext, 'kv' | 'peer'>,
  { app, requestId, emit, repeated, signal }: AppOperation,
): Promise<boolean> {
  const existing = await loadRecord(kv, app, signal);
  // `deployRelease` handles a missing app and a repeated request.
  if (existing === undefined || existing.record.deploy_id === requestId) return false;
  const query = { app, now: true, withinMs: REGISTRY_TIMEOUT_MS };
  const images = await queryAppImages(peer, existing.record.master, query, signal).catch(
    (thrown: unknown) => {
      signal.throwIfAborted();
      const message = joinSentences([
        `Cannot check for newer images before pulling them: ${asCoveyError(thrown).message}`,
      ]);
      emit(warningProgress(app, createWarning('images-not-checked', { message })));
      return [];
    },
  );
  if (images.length === 0 || images.some(mayBeNewer)) return false;
  const unchecked = images.filter(({ newest }) => newest === '');
  if (unchecked.length > 0) {
    const reasons = unchecked.map(({ image, error }) => `${image}: ${error}`);
    throw new CoveyError(
      'unavailable',
      joinSentences([`Cannot check whether ${app} has newer images.`, ...reasons]),
      {
        hint: "Check that the app's master can reach the registry and is logged in to it.",
      },
    );
  }
  const message = `Nothing is deployed: the images of ${app} are up to date.`;
  emit(warningProgress(app, createWarning('images-up-to-date', { message })));
  repeated(existing.record.deploy_id ?? '', existing.index);
  return true;
}

/** Also true if the running image, or the base image of a built one, is unknown. */
const mayBeNewer = ({ outdated, image, newest, running }: AppImage): boolean =>
  outdated || image === '' || (newest !== '' && running === '');
