import { APP_PREFIX, lockKey } from '../../../app/keys.ts';
import { parseRecord } from '../../../app/record.ts';
import type { Kv } from '../../../consul/kv.ts';
import { type JournalEntry, readJournal, startedStepsOf, unfinishedSteps } from '../../../engine/journal.ts';
import type { Action } from '../../../engine/plan.ts';

/** The steps during which the recorded release keeps running on its own data. */
const PREPARATORY_STEPS: ReadonlySet<Action['kind']> = new Set([
  'admit',
  'build',
  'certificates',
  'check',
  'command',
  'compare',
  'create',
  'expect',
  'fetch',
  'image-volumes',
  'inspect',
  'keep',
  'prepare',
  'retain',
  'send',
  'survey',
] as const);

/**
 * Returns whether the live volumes on this node are the app's data according to Consul's leader.
 * That is also the case while an operation holds the lock and is still preparing, such as during a
 * build. From its first change until the commit, the data may be undone and must not be replicated.
 * Errors: those of `Kv`, and `invalid` for an unreadable record or journal.
 */
export async function mayReplicateNow(
  { node, kv }: { node: string; kv: Pick<Kv, 'get'> },
  app: string,
  signal: AbortSignal,
): Promise<boolean> {
  const read = (key: string) => kv.get(key, { consistent: true, signal });
  if ((await read(lockKey(app)))?.session !== undefined) {
    const journal = await readJournal(kv, app, signal);
    if (journal && isChangingApp(journal.entry)) return false;
  }
  const entry = await read(`${APP_PREFIX}${app}`);
  return entry !== undefined && parseRecord(app, entry.value).master === node;
}

function isChangingApp(entry: JournalEntry): boolean {
  // A promotion would make older data the newest set.
  if (entry.committed) return unfinishedSteps(entry).some(({ action }) => action.kind === 'promote');
  return startedStepsOf(entry).some(({ step }) => !PREPARATORY_STEPS.has(step.action.kind));
}
