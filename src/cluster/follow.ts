import { join } from 'node:path';
import { z } from 'zod';
import { APP_PREFIX, HOLD_PREFIX, KNOWN_PREFIX, MAINTENANCE_PREFIX, SWARM_PREFIX } from '../app/keys.ts';
import { maintainedOf } from '../app/maintained.ts';
import type { Kv, KvEntry } from '../consul/kv.ts';
import type { Members } from '../consul/members.ts';
import { asCoveyError } from '../lib/errors.ts';
import { writeIfChanged } from '../lib/files.ts';
import type { Logger } from '../lib/logger.ts';
import { loadState, mayBeLost } from '../lib/state-file.ts';
import type { Sources } from './view.ts';

/** What was last known of the cluster, for the time without Consul. */
export interface LastKnown {
  /** Undefined where nothing is known yet, and where the file cannot be read, which is told. */
  load(): Promise<Sources | undefined>;
  save(sources: Sources): Promise<void>;
}

const entry = z.object({ key: z.string(), value: z.string(), modifyIndex: z.number() });
const entries = z.array(entry);
const stored = z.object({
  apps: entries,
  maintenance: z.array(z.string()),
  mark: entry.optional(),
  members: z.array(z.object({ name: z.string(), address: z.string() })),
  swarm: entries.optional(),
  holds: entries.optional(),
});

export function lastKnownIn(folder: string, logger: Pick<Logger, 'error'>): LastKnown {
  const path = join(folder, 'routes.json');
  let writing = Promise.resolve();
  return {
    // Without records a node lets no volume be mounted, so the file may be lost.
    load: () =>
      loadState(path, {
        schema: stored,
        loss: mayBeLost(logger, 'no replicated volume can be mounted until the records are read from Consul'),
      }),
    save: async (sources) => {
      const write = async () => {
        await writeIfChanged(path, JSON.stringify(stored.parse(sources)));
      };
      // In turn: the newest must be the last, and none is compared with a file about to change.
      writing = writing.then(write, write);
      return writing;
    },
  };
}

/**
 * Follows records and what is known besides, maintenance keys, swarm keys, holds and members, and
 * calls `onChange` with all of them after each change: first when each has been read once. Survives
 * the loss of Consul: what was last known holds. Ends by the signal.
 */
export async function followSources(
  deps: { kv: Kv; members: Members; logger: Logger },
  signal: AbortSignal,
  onChange: (sources: Sources) => void,
): Promise<void> {
  const read: Partial<Sources> = {};
  const take = (part: Partial<Sources>) => {
    const { apps, maintenance, mark, members, swarm, holds, known } = Object.assign(read, part);
    if (apps && maintenance && members && swarm && holds && known)
      onChange({ apps, maintenance, mark, members, swarm, holds, known });
  };
  const callbacks = {
    onError: (thrown: unknown) =>
      deps.logger.warn(
        `Using the cached records because Consul is unreachable: ${asCoveyError(thrown).message}`,
      ),
    onRecover: () => deps.logger.info('Consul is reachable again'),
  };
  const follow = async (
    prefix: string,
    part: (entries: KvEntry[]) => Partial<Sources>,
    told?: typeof callbacks,
  ) => {
    for await (const { entries } of deps.kv.watch(prefix, signal, told)) take(part(entries));
  };
  const followMembers = async () => {
    for await (const members of deps.members.watch(signal)) {
      // Failed members stay: a node that is away for a moment must not cost a reload.
      const present = members.filter(({ state }) => state !== 'left');
      take({ members: present.map(({ name, address }) => ({ name, address })) });
    }
  };
  await Promise.all([
    follow(APP_PREFIX, (apps) => ({ apps }), callbacks),
    follow(MAINTENANCE_PREFIX, maintainedOf),
    follow(SWARM_PREFIX, (swarm) => ({ swarm })),
    follow(HOLD_PREFIX, (holds) => ({ holds })),
    follow(KNOWN_PREFIX, (known) => ({ known })),
    followMembers(),
  ]);
}
