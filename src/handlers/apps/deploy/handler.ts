import type { Tenant } from '../../../access/people.ts';
import { ownersToo } from '../../../app/claims.ts';
import { findIdentity, type Identity } from '../../../app/identity.ts';
import { type Trial, trialOf } from '../../../app/trial.ts';
import type { Existing } from '../../../cluster/records.ts';
import {
  assertReadable,
  findApp,
  known,
  loadRecords,
  noApp,
  type Records,
} from '../../../cluster/records.ts';
import { liveNames } from '../../../cluster/view.ts';
import type { FenceAction } from '../../../engine/actions/coordinator.ts';
import { operate } from '../../../engine/operations/operation.ts';
import { streamed } from '../../../engine/operations/progress.ts';
import { askedBy } from '../../../engine/operations/request.ts';
import type { DeployRequest__Output } from '../../../generated/covey/v1/DeployRequest.ts';
import type { Progress } from '../../../generated/covey/v1/Progress.ts';
import type { Trial__Output as TrialRequest } from '../../../generated/covey/v1/Trial.ts';
import { assertBranch, assertRepo } from '../../../git/names.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { StreamHandler } from '../../../rpc/handler.ts';
import type { Deps } from '../../deps.ts';
import { createLostMasterCheck } from '../../nodes/lost-master.ts';
import { identityFor } from '../ownership.ts';
import { assertMaster, liveMember, placesOf } from '../targets.ts';
import { deployRelease } from './deploy-release.ts';
import { isNewest } from './newest.ts';

/** Deploys an app: here or elsewhere, on its data or, where its master is lost, on replicas. */
export function deploy(deps: Deps): StreamHandler<DeployRequest__Output, Progress> {
  return (request, call) =>
    streamed(async (emit) => {
      const asked = askedBy(call, request, emit);
      const live = await assertRequest(deps, request);
      const records = await loadRecords(deps.kv, call.signal);
      const identity = identityFor(call.caller.tenant, request, records);
      const { name: app } = identity;
      assertReadable(records, app);
      const assertNotRunning = createLostMasterCheck(deps, call.signal);
      const wantFor = async (existing: Existing | undefined, alive: readonly string[]) => {
        const places = placesOf(request, existing);
        assertMaster(existing, alive, request);
        if (existing && request.fromReplica) await assertNotRunning(existing, alive);
        // A move or a drain also omits the slave, but only because the app has none.
        const declinesSlave = !request.slave && request.master === existing?.record.master;
        return { ...places, declinesSlave, commit: request.sameCommit ? runningCommit(app, existing) : '' };
      };
      // Looked at again under the lock; here it keeps a refused takeover from giving up anything.
      await wantFor(
        records.readable.find(({ name }) => name === app),
        live,
      );
      const { update, fromReplica, newestImages: newest } = request;
      // Who wants anything else besides gets it, also where no image is newer.
      const isAlone = !request.master && !request.slave && !update && !fromReplica;
      const isUpdate = newest && request.sameCommit && isAlone;
      const alongside = fromReplica ? ownersToo(app, records.readable) : [];
      const lost = { isMasterLost: fromReplica, isTakeover: fromReplica };
      const about = { ...asked, app, kind: 'deploy', alongside, ...lost, isUpdate } as const;
      await operate(deps, about, async (operation) => {
        if (isUpdate && (await isNewest(deps, operation))) return;
        await deployRelease(deps, operation, async ({ records: now, existing, live: alive }) => ({
          identity,
          update,
          images: null,
          newest,
          ...(await wantFor(existing, alive)),
          trial: request.trial
            ? trialFor(request.trial, { records: now, identity, existing, tenant: call.caller.tenant })
            : undefined,
          data: { from: fromReplica ? 'replicas' : 'volumes' },
        }));
      });
    });
}

/** A tenant's app is a copy of none but his own. Errors: as `trialOf`, `not-found`. */
function trialFor(
  wanted: TrialRequest,
  about: {
    records: Records;
    identity: Identity;
    existing: Existing | undefined;
    tenant: Tenant | undefined;
  },
): Trial {
  const { records, identity, existing, tenant } = about;
  const source = findApp(records, wanted.of);
  if (tenant && source.record.owner !== tenant.name) throw noApp(wanted.of);
  const labels = records.readable.flatMap(({ record: { trial } }) =>
    trial?.of === source.name ? [trial.label] : [],
  );
  return trialOf({ ...source, labels }, { ...identity, record: existing?.record }, wanted, Date.now());
}

/** All that can be wrong before anybody is asked. Gives the names of the live nodes. */
async function assertRequest(
  deps: Pick<Deps, 'members'>,
  { repo, branch, master, slave }: DeployRequest__Output,
): Promise<string[]> {
  const members = await deps.members();
  assertRepo(repo);
  assertBranch(branch);
  if (master) liveMember('master', master, members);
  if (slave) liveMember('slave', slave, members);
  return liveNames(members);
}

/** @throws CoveyError `not-found` and `refused` where nobody knows which commit runs */
function runningCommit(app: string, existing: Existing | undefined): string {
  if (existing === undefined)
    throw new CoveyError('not-found', `There is no app ${app}, so it has no running commit.`, {
      hint: 'Deploy the app without `--same-commit`.',
    });
  if (existing.record.commit !== undefined) return existing.record.commit;
  throw new CoveyError(
    'refused',
    `The running commit of ${app} is unknown, because another program wrote its record.`,
    {
      hint: 'Deploy the app once without `--same-commit`, which records the commit.',
    },
  );
}

/** Who asked, in the history. */
const BY = 'covey: automatic takeover';

/**
 * This node, the app's slave, takes over from its replicas, since the master is lost: a deploy from
 * the replica, of the release that it has in its folder. Before anything of the app starts here the
 * master's lease is taken from it, under the app's lock. There is no slave afterwards. The same
 * `requestId` again is the same takeover. Errors: `locked` while an operation works on the app,
 * `refused` where the master is not lost any more.
 */
export async function takeOverByItself(
  deps: Deps,
  { app, requestId, fence }: { app: string; requestId: string; fence: FenceAction },
  signal: AbortSignal,
): Promise<void> {
  const { node } = deps;
  const logger = deps.logger.child({ app, request: requestId });
  const emit = ({ warning }: { warning?: string }) => {
    if (warning) logger.warn(warning);
  };
  const { readable } = await loadRecords(deps.kv, signal);
  const alongside = ownersToo(app, readable);
  // On the master all is undone first: it may be back before its lease is taken, and run on it.
  const request = {
    app,
    requestId,
    kind: 'deploy',
    by: BY,
    alongside,
    isTakeover: true,
    signal,
    emit,
  } as const;
  await operate(deps, request, (operation) =>
    deployRelease(deps, operation, ({ records, live }) => {
      const existing = findApp(records, app);
      const { record } = existing;
      if (record.master !== fence.holder || record.slave !== node || !record.takeover)
        throw new CoveyError(
          'refused',
          `The automatic failover of ${app} from ${fence.holder} to ${node} no longer applies, because the app's record has changed.`,
        );
      assertMaster(existing, live, { fromReplica: true });
      return {
        identity: findIdentity(record.repo_url, record.branch, known(records)),
        commit: record.commit ?? '',
        master: node,
        slave: '',
        images: null,
        data: { from: 'replicas', fence },
        update: false,
      };
    }),
  );
}
