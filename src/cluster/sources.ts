import { join } from 'node:path';
import { z } from 'zod';
import {
  APP_PREFIX,
  CORDON_PREFIX,
  HOLD_PREFIX,
  LAST_KNOWN_PREFIX,
  MAINTENANCE_PREFIX,
  SWARM_PREFIX,
} from '../app/keys.ts';
import { maintenanceStateOf } from '../app/maintenance.ts';
import type { Kv, KvEntry } from '../consul/kv.ts';
import type { ConsulMembers } from '../consul/members.ts';
import { asCoveyError } from '../lib/errors.ts';
import { incrementalFlatMap } from '../lib/incremental.ts';
import { createJsonWriter } from '../lib/json-writer.ts';
import type { Logger } from '../lib/logger.ts';
import { loadState, logStateLoss } from '../lib/state-file.ts';
import type { ViewSources } from './view.ts';

/** The last known cluster state, cached on disk for use while Consul is unreachable. */
export interface SourcesCache {
  /** Returns undefined if nothing is cached yet, or if the file is unreadable, which is logged. */
  load(): Promise<ViewSources | undefined>;
  save(sources: ViewSources): Promise<void>;
}

const entrySchema = z.object({ key: z.string(), value: z.string(), modifyIndex: z.number() });
const entriesSchema = z.array(entrySchema);
const cachedSourcesSchema = z.object({
  apps: entriesSchema,
  maintenance: z.array(z.string()),
  mark: entrySchema.optional(),
  members: z.array(z.object({ name: z.string(), address: z.string() })),
  swarm: entriesSchema.optional(),
  holds: entriesSchema.optional(),
  cordons: entriesSchema.optional(),
});

export function openSourcesCache(directory: string, logger: Pick<Logger, 'error'>): SourcesCache {
  const path = join(directory, 'routes.json');
  const writeJson = createJsonWriter(path);
  const storedEntriesOf = incrementalFlatMap((entry: ViewSources['apps'][number]) => [
    entrySchema.parse(entry),
  ]);
  let writing = Promise.resolve();
  return {
    // Losing the file is safe, because a node without records refuses to mount replicated volumes.
    load: () =>
      loadState(path, {
        schema: cachedSourcesSchema,
        loss: logStateLoss(
          logger,
          'no replicated volume can be mounted until the records are read from Consul',
        ),
      }),
    save: async (sources) => {
      const write = async () => {
        const others = cachedSourcesSchema.parse({ ...sources, apps: [] });
        await writeJson({ ...others, apps: storedEntriesOf(sources.apps) });
      };
      // Writes run one at a time, so that the newest is written last.
      writing = writing.then(write, write);
      return writing;
    },
  };
}

/**
 * Watches the records, last known records, maintenance keys, swarm keys, holds, cordons and members
 * until the signal aborts. Calls `onChange` with all of them once each has been read, and then after
 * every change. While Consul is unreachable, the last values stay in effect.
 */
export async function watchSources(
  deps: { kv: Kv; members: ConsulMembers; logger: Logger },
  signal: AbortSignal,
  onChange: (sources: ViewSources) => void,
): Promise<void> {
  const latest: Partial<ViewSources> = {};
  const update = (part: Partial<ViewSources>) => {
    const { apps, maintenance, mark, members, swarm, holds, known, cordons } = Object.assign(latest, part);
    if (apps && maintenance && members && swarm && holds && known && cordons)
      onChange({ apps, maintenance, mark, members, swarm, holds, known, cordons });
  };
  const callbacks = {
    onError: (thrown: unknown) =>
      deps.logger.warn(
        `Using the cached records because Consul is unreachable: ${asCoveyError(thrown).message}`,
      ),
    onRecover: () => deps.logger.info('Consul is reachable again'),
  };
  const watchPrefix = async (
    prefix: string,
    toSources: (entries: KvEntry[]) => Partial<ViewSources>,
    connectionCallbacks?: typeof callbacks,
  ) => {
    for await (const { entries } of deps.kv.watch(prefix, signal, connectionCallbacks))
      update(toSources(entries));
  };
  const watchMembers = async () => {
    for await (const members of deps.members.watch(signal)) {
      // Failed members stay in the list, so that a brief outage does not cause a proxy reload.
      const present = members.filter(({ state }) => state !== 'left');
      update({ members: present.map(({ name, address }) => ({ name, address })) });
    }
  };
  await Promise.all([
    watchPrefix(APP_PREFIX, (apps) => ({ apps }), callbacks),
    watchPrefix(MAINTENANCE_PREFIX, maintenanceStateOf),
    watchPrefix(SWARM_PREFIX, (swarm) => ({ swarm })),
    watchPrefix(HOLD_PREFIX, (holds) => ({ holds })),
    watchPrefix(LAST_KNOWN_PREFIX, (known) => ({ known })),
    watchPrefix(CORDON_PREFIX, (cordons) => ({ cordons })),
    watchMembers(),
  ]);
}
