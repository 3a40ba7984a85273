import { z } from 'zod';
import { normaliseRepo } from './identity.ts';
import { PUSHED_PREFIX, readKey } from './keys.ts';
import type { AppRecord } from './record.ts';

/**
 * The address of what was pushed to the cluster itself: it names no server. With a slash or a user
 * it is one of SSH, on a host that is named so.
 */
const ADDRESS = /^covey:[a-z0-9][a-z0-9._-]{0,99}$/;

export const isPushed = (repo: string): boolean => ADDRESS.test(normaliseRepo(repo));

/** What Consul has of a branch that was pushed to the cluster. */
const schema = z.object({
  /** The newest commit: this is what the branch is at, whatever a node has. */
  commit: z.string().regex(/^[0-9a-f]{40}([0-9a-f]{24})?$/),
  /** When it was last pushed, in unix milliseconds, and by whom. */
  at: z.number(),
  by: z.string(),
  /** The nodes that have the commit with all before it. */
  nodes: z.array(z.string()),
  /** Those that are to have it while there is no app yet. */
  wanted: z.array(z.string()),
});

export type Pushed = z.output<typeof schema>;

/** @throws CoveyError `invalid` */
export function parsePushed(app: string, value: string): Pushed {
  const hint = `Run \`consul kv delete ${PUSHED_PREFIX}${app}\`, and then push again.`;
  return readKey(`${PUSHED_PREFIX}${app}`, value, schema, hint);
}

export const formatPushed = (pushed: Pushed): string => JSON.stringify(pushed);

/** So long nodes keep what was pushed and is no app of theirs, in milliseconds. */
const SPARE = 24 * 3_600_000;

/** What a node has to do about its copy, and from when on, in unix milliseconds. */
type Due = { what: 'take' | 'drop'; due: number } | undefined;

/**
 * Master and slave have a copy; before there is an app those that are to be that. Other nodes may
 * give theirs up after a day, once these have one.
 */
export function dueOf(
  pushed: Pushed,
  record: Pick<AppRecord, 'master' | 'slave'> | undefined,
  node: string,
  now: number,
): Due {
  const spareUntil = pushed.at + SPARE;
  const isNew = record === undefined && now < spareUntil;
  const keepers = record ? [record.master, record.slave ?? ''] : isNew ? pushed.wanted : [];
  const has = pushed.nodes.includes(node);
  if (keepers.includes(node)) {
    if (!has) return { what: 'take', due: pushed.at };
    return isNew ? { what: 'drop', due: spareUntil } : undefined;
  }
  const isSpare = keepers.every((keeper) => keeper === '' || pushed.nodes.includes(keeper));
  return has && isSpare ? { what: 'drop', due: spareUntil } : undefined;
}
