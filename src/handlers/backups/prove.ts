import { PROOF_LOCK } from '../../app/keys.ts';
import { type Answered, noteProof, PARTS, type Part } from '../../backups/proofs.ts';
import { noBackupStore } from '../../backups/store.ts';
import type { Existing } from '../../cluster/records.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import { liveNames } from '../../cluster/view.ts';
import { describeHolder } from '../../consul/lock-holder.ts';
import { heard, streamed } from '../../engine/operations/progress.ts';
import { askedBy, type OperationRequest } from '../../engine/operations/request.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning, readWarnings, warningProgress } from '../../lib/warnings.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import { remoteTestRestore } from './remote.ts';

type Asked = Pick<OperationRequest, 'requestId' | 'by' | 'wait' | 'signal' | 'emit'>;

/** Restores the newest backup of an app into a copy, now, and sees whether it answers. */
export function proveBackup(deps: Deps): Handlers['Cluster']['ProveBackup'] {
  return ({ app, wait }, call) =>
    streamed(async (emit) => {
      const { name } = findApp(await loadRecords(deps.kv, call.signal), app);
      await prove(deps, name, askedBy(call, { wait, planOnly: false }, emit));
    });
}

/**
 * Has a node try the newest backup of an app, one in the whole cluster at a time. The app's lock is
 * not taken, since nothing of the app is touched. How it went is noted for `covey status`.
 */
export async function prove(deps: Deps, app: string, asked: Asked): Promise<Answered> {
  const { signal, emit, by } = asked;
  if ((await deps.backups.find(signal)) === undefined) throw noBackupStore();
  const lock = await takeTurn(deps, app, asked);
  const until = AbortSignal.any([signal, lock.signal]);
  try {
    const existing = findApp(await loadRecords(deps.kv, until), app);
    const backup = (await deps.backups.list(app, until)).at(-1);
    if (backup === undefined)
      throw new CoveyError('not-found', `There is no backup of ${app} yet.`, {
        hint: `Run \`covey backup ${app}\` to create one.`,
      });
    const answered = await somewhere(deps, existing, backup.id, { ...asked, signal: until });
    for (const warning of readWarnings(answered)) emit(warningProgress(app, warning));
    await noteProof(deps.kv, app, { ...answered, at: backup.at });
    deps.logger.info({ app, by, ...answered }, 'Verified the newest backup with a test restore');
    emit({ outcome: { app, elapsedMs: answered.took } });
    return answered;
  } catch (thrown) {
    // That it was given up says nothing of the backup.
    if (!until.aborted)
      await noteProof(deps.kv, app, { error: asCoveyError(thrown).message }).catch(
        () => undefined, // what went wrong first is thrown
      );
    throw thrown;
  } finally {
    await lock.release().catch(() => undefined); // it is free when its session ends
  }
}

/** Errors: `locked` where another backup is being proven, and nobody is to wait for that. */
function takeTurn(deps: Deps, app: string, { requestId, by, wait = false, signal, emit }: Asked) {
  const holder = { node: deps.node, operation: 'prove', requestId, since: new Date().toISOString(), by };
  let waiting: Problem | undefined;
  const say = () => {
    if (waiting) emit(warningProgress(app, waiting));
  };
  const onWaiting: Parameters<Deps['acquire']>[2]['onWaiting'] = (other) => {
    const message = `Waiting for another test restore, which is ${describeHolder(other)}.`;
    waiting = createWarning('waiting-for-lock', { subject: other?.requestId ?? '', message });
    say();
  };
  return heard(say, () => deps.acquire(PROOF_LOCK, holder, { wait, signal, onWaiting }));
}

/** On the first node that can: one without room, or that gets no image, leaves it to the next. */
async function somewhere(deps: Deps, existing: Existing, id: string, asked: Asked): Promise<Answered> {
  const nodes = await nodesFor(deps, existing);
  for (const [index, node] of nodes.entries()) {
    try {
      return await on(deps, { node, app: existing.name, id }, asked);
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      const next = nodes[index + 1];
      const isNodes = code === 'refused' || code === 'not-found';
      if (!isNodes || next === undefined || asked.signal.aborted) throw thrown;
      const text = joinSentences([`${node} cannot run the test restore, so ${next} runs it: ${message}`]);
      asked.emit(
        warningProgress(existing.name, createWarning('verify-node-skipped', { node, message: text })),
      );
    }
  }
  throw new CoveyError('refused', `No live node can run the test restore of ${existing.name}.`, {
    hint: 'Run `covey nodes` to check the nodes.',
  });
}

/**
 * The slave, which has the images; then whoever has most room. The app's own node comes last, so
 * that visitors feel nothing. A tenant's app has no business on other nodes than its own.
 */
async function nodesFor(deps: Deps, { record }: Existing): Promise<string[]> {
  const live = liveNames(await deps.members());
  const { master, slave, owner } = record;
  const free = new Map(
    deps.memory.nodes().map(({ name, load }) => [name, Number(load?.storeFreeBytes ?? 0)]),
  );
  // Without certificates no node gives images to another one.
  const others =
    owner || deps.insecure
      ? []
      : live
          .filter((node) => node !== master && node !== slave)
          .toSorted((a, b) => (free.get(b) ?? 0) - (free.get(a) ?? 0));
  return [...(slave ? [slave] : []), ...others, master].filter((node) => live.includes(node));
}

async function on(
  deps: Deps,
  { node, ...what }: { node: string; app: string; id: string },
  { signal, emit }: Asked,
): Promise<Answered> {
  const steps = Object.entries(PARTS).map(([part, title]) => ({ id: `${part}@${node}`, node, title }));
  emit({ plan: { app: what.app, operation: 'prove', steps } });
  let now: { part: Part; begun: number; detail: string } | undefined;
  const tell = (state: 'RUNNING' | 'DONE' | 'FAILED', detail: string) => {
    if (now === undefined) return;
    const step = { id: `${now.part}@${node}`, node, title: PARTS[now.part] };
    emit({ step: { ...step, state, percent: -1, detail, elapsedMs: Date.now() - now.begun } });
  };
  const report = (part: Part, detail: string) => {
    if (now?.part !== part) {
      tell('DONE', now?.detail ?? '');
      now = { part, begun: Date.now(), detail };
    }
    now.detail = detail;
    tell('RUNNING', detail);
  };
  try {
    const answered = await remoteTestRestore(deps.peer(node))(what, { signal, report });
    tell('DONE', now?.detail ?? '');
    return answered;
  } catch (thrown) {
    tell('FAILED', asCoveyError(thrown).message);
    throw thrown;
  }
}
