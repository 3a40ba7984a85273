import { JOURNAL_PREFIX, OPERATIONS_PREFIX } from '../../app/keys.ts';
import type { Kv, KvEntry } from '../../consul/kv.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { createBacklog } from '../../occurrences/backlog.ts';
import { isWanted, type Occurrence, readKinds } from '../../occurrences/occurrence.ts';
import { beginnings, endings } from '../../occurrences/operations.ts';
import type { Handlers } from '../../rpc/handler.ts';

import { happen, type SeeingDeps } from './happen.ts';

/** Most occurrences that wait for a caller who takes them slowly. */
const MOST = 1_000;

export function watch(
  deps: SeeingDeps & { kv: Pick<Kv, 'watch'>; most?: number },
): Handlers['Cluster']['Watch'] {
  return async function* ({ app, node, kinds }, { signal }) {
    const wanted = { app, node, kinds: readKinds(kinds) };
    const leaving = new AbortController();
    const within = AbortSignal.any([signal, leaving.signal]);
    const backlog = createBacklog({ most: deps.most ?? MOST, now: Date.now });
    const tell = (occurrence: Occurrence): void => {
      if (isWanted(wanted, occurrence)) backlog.push(occurrence);
    };
    const [seeing, following] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const work = Promise.all([
      tellAll(happen(deps, within, seeing.resolve), tell),
      followOperations(deps, within, tell, following.resolve),
    ]).then(
      () => backlog.end(),
      (thrown: unknown) => backlog.end(asCoveyError(thrown)),
    );
    try {
      await Promise.race([Promise.all([seeing.promise, following.promise]), work]);
      yield begun(deps);
      yield* backlog.items();
    } finally {
      leaving.abort();
      await work;
    }
  };
}

async function tellAll(
  happening: ReturnType<typeof happen>,
  tell: (occurrence: Occurrence) => void,
): Promise<void> {
  for await (const { occurrence } of happening) tell(occurrence);
}

function begun({ node, memory }: SeeingDeps): Occurrence {
  const rest = memory.consulAnswers() ? '' : '; it cannot reach Consul, so operations are not reported';
  return {
    kind: 'watch.begun',
    at: Date.now(),
    node,
    text: `${node} is streaming cluster events${rest}`,
    details: {},
  };
}

type Changes = (before: readonly KvEntry[], after: readonly KvEntry[], at: number) => Occurrence[];

/**
 * Passes on, until the signal, which operations begin and end on any node, as Consul has their
 * journals and histories. `ready` once both are known, or Consul has not answered: then it goes on
 * as soon as it does, with what happens from then on.
 */
async function followOperations(
  { kv }: { kv: Pick<Kv, 'watch'> },
  signal: AbortSignal,
  tell: (occurrence: Occurrence) => void,
  ready: () => void,
): Promise<void> {
  let unknown = 2;
  const follow = async (prefix: string, changes: Changes): Promise<void> => {
    let before: KvEntry[] | undefined;
    const known = once(() => {
      unknown -= 1;
      if (unknown === 0) ready();
    });
    for await (const { entries } of kv.watch(prefix, signal, { onError: known })) {
      for (const occurrence of before ? changes(before, entries, Date.now()) : []) tell(occurrence);
      before = entries;
      known();
    }
  };
  await Promise.all([follow(JOURNAL_PREFIX, beginnings), follow(OPERATIONS_PREFIX, endings)]);
}

function once(work: () => void): () => void {
  let isDone = false;
  return () => {
    if (!isDone) work();
    isDone = true;
  };
}
