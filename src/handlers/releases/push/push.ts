import { z } from 'zod';
import type { Tenant } from '../../../access/people.ts';
import { assertBelowAppLimit } from '../../../access/rules.ts';
import { namedAppSource, nameInAddress } from '../../../app/identity.ts';
import { PUSHED_PREFIX } from '../../../app/keys.ts';
import {
  appOfPushedName,
  formatPushed,
  isPushedRepo,
  type PushedBranch,
  parsePushed,
  pushedNameOf,
} from '../../../app/pushed.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type AppRecords, assertRecordReadable, loadRecords } from '../../../cluster/records.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import type { Kv, KvEntry, KvOp } from '../../../consul/kv.ts';
import { updateKey } from '../../../consul/update-key.ts';
import { assertInDeployScope } from '../../../engine/operations/deploy-scope.ts';
import { assertTenantOwnsApp, formerOwnerWrite } from '../../../engine/operations/ownership.ts';
import { liveMember, resolvePlacement } from '../../../engine/operations/placement.ts';
import type { PushInput__Output } from '../../../generated/covey/v1/PushInput.ts';
import { assertBranch, assertCommit } from '../../../git/names.ts';
import type { BranchUpdate } from '../../../git/pushed-repositories.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { CallContext, RpcHandlers } from '../../../rpc/handler.ts';
import { assertAppNameVacant, resolveAppIdentity } from '../../tenants/index.ts';

/** This node's copies of the commits from `covey app push`. */
export interface PushedHere {
  /** The size limit of one copy, in bytes. */
  maxBytes: number;
  /** Fetches the commit from another node, unless this node has it. Errors: `unavailable`. */
  obtain(app: string, pushed: PushedBranch, signal: AbortSignal): Promise<void>;
  /** Adds a git pack, and calls `onStored` before any other work on the app's copy starts. */
  add(
    app: string,
    pack: AsyncIterable<Uint8Array>,
    incoming: BranchUpdate,
    onStored: () => Promise<void>,
    signal: AbortSignal,
  ): Promise<void>;
  /** Returns the IDs of the objects in this node's copy. */
  objects(app: string, signal: AbortSignal): Promise<string[]>;
  /** Returns the pack for a node that already has the commit `known`. Errors: `not-found`. */
  sendPack(app: string, commit: string, known: string, signal: AbortSignal): AsyncIterable<Uint8Array>;
}

type PushDeps = Pick<ClusterContext, 'node' | 'kv' | 'members' | 'logger' | 'peer' | 'timeouts'> & {
  pushed: PushedHere;
};

/** How long a push waits for other nodes to fetch the commit before it reports them as lacking. */
const DISTRIBUTION_TIMEOUT_MS = 60_000;

/** The IDs in one message, which then has 400 kB. */
const OBJECT_IDS_PER_MESSAGE = 20_000;

/**
 * Handles `Push`, which receives commits from a client. The master and the slave then fetch them
 * from this node.
 */
export function pushHandler(deps: PushDeps): RpcHandlers['Cluster']['Push'] {
  const { node, kv, pushed, logger } = deps;
  return async function* (inputs, call) {
    const { signal, caller } = call;
    const { start, pack } = await readStart(inputs);
    const { commit, force } = start;
    const { app, isNew, keepers, live, upload } = await resolvePushTarget(deps, start, call);
    const name = pushedNameOf(app, start.repo);
    const before = await loadPushed(kv, name, signal);
    const hasPrevious = before !== undefined && (await tryObtainPrevious(deps, name, before, signal));
    // Without an entry, a copy on this node is a leftover, possibly of another owner's app.
    const objects = upload && before ? await pushed.objects(name, signal) : [];
    for (let from = 0; from < objects.length; from += OBJECT_IDS_PER_MESSAGE)
      yield { objects: Buffer.from(objects.slice(from, from + OBJECT_IDS_PER_MESSAGE).join(''), 'hex') };
    yield { there: { commit: before?.commit ?? '', known: hasPrevious, most: pushed.maxBytes } };

    const assertNoOtherPush = (current: PushedBranch | undefined) => {
      if (current?.commit === before?.commit || current?.commit === commit) return;
      throw upload ? concurrentUploadError(app) : concurrentPushError(app);
    };
    /** The pack is read under the lock of the copy, before it can replace another upload there. */
    async function* checkedPack() {
      if (upload) assertNoOtherPush(await loadPushed(kv, name, signal));
      yield* pack;
    }
    const recordPush = async () => {
      // The client decides how long a push takes, so the name may have another owner by now.
      if (caller.tenant) await assertTenantOwnsApp(kv, app, caller.tenant, signal);
      if (caller.deployScope) await assertInDeployScope(kv, app, caller.deployScope, signal);
      const extraOps = isNew ? [formerOwnerWrite(app, { owner: caller.tenant?.name })] : [];
      const next = {
        commit,
        at: Date.now(),
        by: caller.name,
        wanted: keepers,
        ...(upload && { upload }),
        ...(caller.deployScope?.isRestricted && { restricted: true }),
      };
      await changePushed(
        kv,
        name,
        signal,
        (current) => {
          assertNoOtherPush(current);
          const nodes = current?.commit === commit ? current.nodes : [];
          return { ...next, nodes: [...new Set([...nodes, node])] };
        },
        extraOps,
      );
    };
    const incoming = upload ? { commit, upload } : { commit, after: force ? undefined : before?.commit };
    await pushed.add(name, checkedPack(), incoming, recordPush, signal);
    logger.info({ app, commit, by: caller.name }, 'Commits were pushed');
    const nodes = await waitForDistribution(
      kv,
      name,
      { commit, to: keepers.filter((each) => live.includes(each)) },
      signal,
    );
    yield { end: { app, nodes, lacking: keepers.filter((each) => !nodes.includes(each)) } };
  };
}

/** Handles the Peer call `Pushed`, which sends another node the commits that it is missing. */
export function pushedHandler({ pushed }: Pick<PushDeps, 'pushed'>): RpcHandlers['Peer']['Pushed'] {
  return async function* ({ app, commit, known }, { signal }) {
    for await (const pack of pushed.sendPack(app, commit, known, signal)) yield { pack };
  };
}

const startSchema = z.object({
  repo: z
    .string()
    .refine(isPushedRepo, 'must be covey:NAME, and NAME may contain only a-z, 0-9, ".", "_" and "-"'),
  branch: z.string(),
  commit: z.string(),
  master: z.string(),
  slave: z.string(),
  force: z.boolean(),
});

type Start = z.output<typeof startSchema>;

/**
 * Returns the first message, and the pack data of the following messages.
 * @throws CoveyError `invalid`
 */
async function readStart(
  inputs: AsyncIterable<PushInput__Output>,
): Promise<{ start: Start; pack: AsyncIterable<Uint8Array> }> {
  const iterator = inputs[Symbol.asyncIterator]();
  const { value: first, done } = await iterator.next();
  if (done || !first.start)
    throw new CoveyError('invalid', 'The first message of a push must contain the `start` field.');
  const { success, data: start, error } = startSchema.safeParse(first.start);
  if (!success) {
    const problems = error.issues.map(({ path, message }) => `${path.join('.')} ${message}`).join('; ');
    throw new CoveyError('invalid', `Invalid push request: ${problems}.`);
  }
  assertBranch(start.branch);
  assertCommit(start.commit);
  const named = nameInAddress(start.repo);
  const uploadBranch = named && namedAppSource(named).branch;
  if (uploadBranch && (start.branch !== uploadBranch || start.commit.length !== 40))
    throw new CoveyError('invalid', `An upload must be a SHA-1 commit on the branch ${uploadBranch}.`);
  async function* pack() {
    for await (const { pack: bytes } of { [Symbol.asyncIterator]: () => iterator }) if (bytes) yield bytes;
  }
  return { start, pack: pack() };
}

/**
 * Returns the app, which may be new, and the nodes that must store its commits: master and slave.
 */
async function resolvePushTarget(deps: PushDeps, start: Start, { caller: { tenant }, signal }: CallContext) {
  const { kv } = deps;
  const records = await loadRecords(kv, signal);
  const { name: app } = resolveAppIdentity(tenant, start, records);
  assertRecordReadable(records, app);
  const members = await deps.members();
  for (const role of ['master', 'slave'] as const)
    if (start[role] !== '') liveMember(role, start[role], members);
  const existing = records.readable.find(({ name }) => name === app);
  const isUpload = nameInAddress(start.repo) !== undefined;
  if (existing && !isUpload) assertDeploysItsBranch(app, existing.record);
  // The request that follows an upload chooses and validates the nodes.
  const { master, slave } = isUpload ? start : resolvePlacement({ ...start, fromReplica: false }, existing);
  if (tenant && !existing) {
    await assertAppLimit(kv, tenant, { app, records }, signal);
    if (isUpload) await assertAppNameVacant(deps, { app, tenant, records }, signal);
  }
  // An existing app uses its current nodes. If the next deploy moves it, the new nodes fetch the
  // commits from them.
  const keepers = existing ? [existing.record.master, existing.record.slave ?? ''] : [master, slave];
  const live = liveMemberNames(members);
  const source = existing?.record.settings?.source;
  const upload = isUpload ? { running: source?.kind === 'upload' ? source.commit : undefined } : undefined;
  return { app, isNew: existing === undefined, keepers: keepers.filter((each) => each !== ''), live, upload };
}

/** @throws CoveyError `refused` if a deploy of the app would ignore the pushed commits */
function assertDeploysItsBranch(app: string, { settings }: AppRecord): void {
  if (!settings?.source) return;
  throw new CoveyError('refused', `Cannot push to ${app}: \`covey up\` has given it another source.`, {
    hint: `Deploy this directory with \`covey up --name ${app}\`.`,
  });
}

/** A tenant at their limit needs spare names after a failed first deploy, or after a destroy. */
const SPARE_PUSHED_NAMES = 3;

/** Checks the tenant's app limit, which also bounds the pushed commits that belong to no app. */
async function assertAppLimit(
  kv: Kv,
  tenant: Tenant,
  { app, records }: { app: string; records: AppRecords },
  signal: AbortSignal,
): Promise<void> {
  const names = new Set(records.readable.map(({ name }) => name));
  const own = records.readable.filter(({ record }) => record.owner === tenant.name);
  const others = (await kv.list(PUSHED_PREFIX, { signal, consistent: true }))
    .map(({ key }) => appOfPushedName(key.slice(PUSHED_PREFIX.length)))
    .filter((name) => name !== app && !names.has(name));
  const formerOwners = await Promise.all(
    others.map((name) => kv.get(formerOwnerWrite(name).key, { signal })),
  );
  const undeployed = others.filter((_, index) => formerOwners[index]?.value === tenant.name);
  assertBelowAppLimit(tenant, own.length);
  if (own.length + undeployed.length < (tenant.limits.apps ?? Number.POSITIVE_INFINITY) + SPARE_PUSHED_NAMES)
    return;
  throw new CoveyError(
    'denied',
    `${tenant.name} has sent files for too many apps that are not deployed: ${undeployed.join(', ')}.`,
    {
      hint: 'Use one of those names, or wait until the files are deleted, one day after they were sent.',
    },
  );
}

/**
 * Fetches the previously pushed commit onto this node. Returns false if no node can provide it, in
 * which case the client sends the complete history again.
 */
async function tryObtainPrevious(
  { pushed, logger }: PushDeps,
  app: string,
  before: PushedBranch,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    await pushed.obtain(app, before, signal);
    return true;
  } catch (thrown) {
    const error = asCoveyError(thrown);
    if (error.code !== 'unavailable') throw error;
    logger.warn({ app }, error.message);
    return false;
  }
}

/**
 * Waits until the nodes in `to` have the commit, or until the timeout. Returns the nodes that have
 * it.
 */
async function waitForDistribution(
  kv: Pick<Kv, 'watch'>,
  app: string,
  { commit, to }: { commit: string; to: readonly string[] },
  signal: AbortSignal,
): Promise<string[]> {
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(DISTRIBUTION_TIMEOUT_MS)]);
  let nodes: string[] = [];
  for await (const { entries } of kv.watch(`${PUSHED_PREFIX}${app}`, deadline)) {
    const entry = entries.find(({ key }) => key === `${PUSHED_PREFIX}${app}`);
    const current = entry && parsePushed(app, entry.value);
    // A newer commit was pushed, and that push does the waiting.
    if (current?.commit !== commit) break;
    ({ nodes } = current);
    if (to.every((each) => nodes.includes(each))) break;
  }
  signal.throwIfAborted();
  return nodes;
}

const concurrentPushError = (app: string) =>
  new CoveyError('locked', `Another push to ${app} finished while this one was in progress.`, {
    hint: 'Push again. Your commit is then compared with the one that was just pushed.',
  });

const concurrentUploadError = (app: string) =>
  new CoveyError('locked', `Another upload of ${app} finished while this one was in progress.`, {
    hint: 'Run `covey up` again to replace it with your directory.',
  });

/** Reads the state of a pushed branch from Consul's leader. Returns undefined if there is none. */
export async function loadPushed(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal | undefined,
): Promise<PushedBranch | undefined> {
  const entry = await kv.get(`${PUSHED_PREFIX}${app}`, { signal, consistent: true });
  return entry && parsePushed(app, entry.value);
}

/**
 * Updates the state of a pushed branch with compare-and-set. The key is deleted if no node has the
 * branch.
 * @param extraOps further writes for the same transaction
 */
export async function changePushed(
  kv: Pick<Kv, 'get' | 'transaction'>,
  app: string,
  signal: AbortSignal,
  change: (before: PushedBranch | undefined) => PushedBranch | undefined,
  extraOps: readonly KvOp[] = [],
): Promise<void> {
  const update = (entry: KvEntry | undefined) => {
    const next = change(entry && parsePushed(app, entry.value));
    const value = next && formatPushed(next);
    if (value === entry?.value) return undefined;
    return next?.nodes.length ? value : null;
  };
  await updateKey(kv, `${PUSHED_PREFIX}${app}`, update, { signal, others: extraOps });
}
