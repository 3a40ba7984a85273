import { z } from 'zod';
import type { Tenant } from '../../access/people.ts';
import { assertRoom } from '../../access/rules.ts';
import { PUSHED_PREFIX } from '../../app/keys.ts';
import { formatPushed, isPushed, type Pushed, parsePushed } from '../../app/pushed.ts';
import { assertReadable, loadRecords, type Records } from '../../cluster/records.ts';
import { liveNames } from '../../cluster/view.ts';
import type { Kv, KvOp } from '../../consul/kv.ts';
import { formerOwnerWrite } from '../../engine/operations/ownership.ts';
import type { PushInput__Output } from '../../generated/covey/v1/PushInput.ts';
import { assertBranch, assertCommit } from '../../git/names.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { CallContext, Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import { identityFor } from './ownership.ts';
import { liveMember, placesOf } from './targets.ts';

type PushDeps = Pick<Deps, 'node' | 'kv' | 'members' | 'pushed' | 'logger'>;

/** Until who pushes is told which nodes have not got it yet, in milliseconds. */
const SPREAD = 60_000;

/** Takes commits from whoever has made them; master and slave then take them from this node. */
export function push(deps: PushDeps): Handlers['Cluster']['Push'] {
  const { node, kv, pushed, logger } = deps;
  return async function* (inputs, call) {
    const { signal, caller } = call;
    const { start, pack } = await readStart(inputs);
    const { commit, force } = start;
    const { app, isNew, keepers, live } = await whereTo(deps, start, call);
    const before = await loadPushed(kv, app, signal);
    const known = before !== undefined && (await isObtained(deps, app, before, signal));
    yield { there: { commit: before?.commit ?? '', known, most: pushed.most } };

    const settle = async () => {
      const also = isNew ? [formerOwnerWrite(app, { owner: caller.tenant?.name })] : [];
      const next = { commit, at: Date.now(), by: caller.name, wanted: keepers };
      await changePushed(
        kv,
        app,
        signal,
        (now) => {
          if (now?.commit !== before?.commit) throw overtaken(app);
          const nodes = now?.commit === commit ? now.nodes : [];
          return { ...next, nodes: [...new Set([...nodes, node])] };
        },
        also,
      );
    };
    const coming = { commit, after: force ? undefined : before?.commit };
    await pushed.add(app, pack, coming, settle, signal);
    logger.info({ app, commit, by: caller.name }, 'Commits were pushed');
    const nodes = await spread(
      kv,
      app,
      { commit, to: keepers.filter((each) => live.includes(each)) },
      signal,
    );
    yield { end: { app, nodes, lacking: keepers.filter((each) => !nodes.includes(each)) } };
  };
}

/** Gives another node the commits that it lacks. */
export function pushedHere({ pushed }: Pick<Deps, 'pushed'>): Handlers['Peer']['Pushed'] {
  return async function* ({ app, commit, known }, { signal }) {
    for await (const pack of pushed.give(app, commit, known, signal)) yield { pack };
  };
}

const startSchema = z.object({
  repo: z
    .string()
    .refine(isPushed, 'must be covey:NAME, and NAME may contain only a-z, 0-9, ".", "_" and "-"'),
  branch: z.string(),
  commit: z.string(),
  master: z.string(),
  slave: z.string(),
  force: z.boolean(),
});

type Start = z.output<typeof startSchema>;

/** The first message, and the bytes of those after it. @throws CoveyError `invalid` */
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
  async function* pack() {
    for await (const { pack: bytes } of { [Symbol.asyncIterator]: () => iterator }) if (bytes) yield bytes;
  }
  return { start, pack: pack() };
}

/** The app that it is, or will be, and the nodes that are to have its commits: master and slave. */
async function whereTo({ kv, members: list }: PushDeps, start: Start, { caller, signal }: CallContext) {
  const records = await loadRecords(kv, signal);
  const { name: app } = identityFor(caller.tenant, start, records);
  assertReadable(records, app);
  const members = await list();
  for (const role of ['master', 'slave'] as const)
    if (start[role] !== '') liveMember(role, start[role], members);
  const existing = records.readable.find(({ name }) => name === app);
  const { master, slave } = placesOf({ ...start, fromReplica: false }, existing);
  if (caller.tenant && !existing) await assertRoomFor(kv, caller.tenant, { app, records }, signal);
  // Where it runs until the next deploy has moved it: the new ones then take it from there.
  const keepers = existing ? [existing.record.master, existing.record.slave ?? ''] : [master, slave];
  const live = liveNames(members);
  return { app, isNew: existing === undefined, keepers: keepers.filter((each) => each !== ''), live };
}

/** What a tenant has pushed and not deployed counts as an app of his. */
async function assertRoomFor(
  kv: Kv,
  tenant: Tenant,
  { app, records }: { app: string; records: Records },
  signal: AbortSignal,
): Promise<void> {
  const names = new Set(records.readable.map(({ name }) => name));
  const own = records.readable.filter(({ record }) => record.owner === tenant.name);
  const others = (await kv.list(PUSHED_PREFIX, { signal, consistent: true })).filter(({ key }) => {
    const name = key.slice(PUSHED_PREFIX.length);
    return name !== app && !names.has(name);
  });
  const left = await Promise.all(
    others.map(({ key }) => {
      const { key: whose } = formerOwnerWrite(key.slice(PUSHED_PREFIX.length));
      return kv.get(whose, { signal });
    }),
  );
  assertRoom(tenant, own.length + left.filter((entry) => entry?.value === tenant.name).length);
}

/** Whether this node has what was pushed before. If nobody gives it, all of it comes once more. */
async function isObtained(
  { pushed, logger }: PushDeps,
  app: string,
  before: Pushed,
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

/** Waits until these nodes have taken the commit. Those that have it then. */
async function spread(
  kv: Pick<Kv, 'watch'>,
  app: string,
  { commit, to }: { commit: string; to: readonly string[] },
  signal: AbortSignal,
): Promise<string[]> {
  const until = AbortSignal.any([signal, AbortSignal.timeout(SPREAD)]);
  let nodes: string[] = [];
  for await (const { entries } of kv.watch(`${PUSHED_PREFIX}${app}`, until)) {
    const entry = entries.find(({ key }) => key === `${PUSHED_PREFIX}${app}`);
    const now = entry && parsePushed(app, entry.value);
    // Who has pushed a newer one waits for that.
    if (now?.commit !== commit) break;
    ({ nodes } = now);
    if (to.every((each) => nodes.includes(each))) break;
  }
  signal.throwIfAborted();
  return nodes;
}

const overtaken = (app: string) =>
  new CoveyError('locked', `Another push to ${app} finished while this one was in progress.`, {
    hint: 'Push again. Your commit is then compared with the one that was just pushed.',
  });

/** What Consul's leader has of a branch that was pushed; undefined: nothing. */
export async function loadPushed(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal | undefined,
): Promise<Pushed | undefined> {
  const entry = await kv.get(`${PUSHED_PREFIX}${app}`, { signal, consistent: true });
  return entry && parsePushed(app, entry.value);
}

/**
 * Changes that by what it is at the moment. What no node has is removed.
 * @param also written together with it
 */
export async function changePushed(
  kv: Pick<Kv, 'get' | 'transaction'>,
  app: string,
  signal: AbortSignal,
  change: (before: Pushed | undefined) => Pushed | undefined,
  also: readonly KvOp[] = [],
): Promise<void> {
  const key = `${PUSHED_PREFIX}${app}`;
  for (;;) {
    const entry = await kv.get(key, { signal, consistent: true });
    const next = change(entry && parsePushed(app, entry.value));
    const value = next && formatPushed(next);
    if (value === entry?.value) return;
    const index = entry?.modifyIndex ?? 0;
    const op: KvOp =
      value === undefined || next?.nodes.length === 0
        ? { op: 'delete-cas', key, index }
        : { op: 'cas', key, value, index };
    if ((await kv.transaction([op, ...also], signal)).ok) return;
    signal.throwIfAborted();
  }
}
