import { join } from 'node:path';
import { z } from 'zod';
import {
  nextEnd,
  type Recognised,
  readPeople,
  recognise,
  recogniseNamed,
  type Shown,
} from '../access/recognise.ts';
import { TOKEN_PREFIX, USER_PREFIX } from '../app/keys.ts';
import type { Kv, KvEntry } from '../consul/kv.ts';
import { asCoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { sleep } from '../lib/sleep.ts';
import { mayBeLost, openStateFile, written } from '../lib/state-file.ts';

/** Who may do what, as a peer asks it for each call. */
export interface NodeAccess {
  recognise(shown: Shown): Recognised;
  /** Whom a provider of logins has named; see there for the errors. */
  named(person: Parameters<typeof recogniseNamed>[1]): Recognised;
  /** Whether there is any token. */
  takesTokens(): boolean;
  /** `again` is called after each change of who may do what, and when a token ends. */
  onRightsChanged(again: () => void): void;
  /** Ends with the signal. */
  done: Promise<void>;
}

const values = z.record(z.string(), z.string());
const stored = z.object({
  /** Missing until Consul has returned the users. An empty list makes every operator an admin. */
  users: values.optional(),
  tokens: values,
});

/** So long a peer that starts waits for what has changed while it was off, in milliseconds. */
const PATIENCE = 3_000;
/** Timers can't be longer. */
const LONGEST = 2 ** 31 - 1;

/**
 * Follows the users and tokens in Consul, and keeps on disk what was last known of them: whoever is
 * blocked stays so on a node that starts without Consul. If no users are stored, only node
 * certificates are accepted until Consul responds.
 */
export async function startAccess(deps: {
  state: string;
  kv: Pick<Kv, 'watch'>;
  logger: Logger;
  signal: AbortSignal;
  patience?: number;
}): Promise<NodeAccess> {
  const { kv, logger, signal, patience = PATIENCE } = deps;
  const file = await openStateFile(join(deps.state, 'access.json'), {
    schema: stored,
    empty: { tokens: {} },
    loss: mayBeLost(logger, 'only node certificates are accepted until Consul responds'),
    sync: true,
  });
  const storedPeople = () => {
    const { users = {}, tokens } = file.value();
    return readPeople({ users, tokens });
  };
  let people = storedPeople();
  const peopleIfLoaded = () => (file.value().users === undefined ? undefined : people);
  const listeners: (() => void)[] = [];
  let timer: NodeJS.Timeout | undefined;
  signal.addEventListener('abort', () => clearTimeout(timer));

  function tell(): void {
    for (const again of listeners) again();
    clearTimeout(timer);
    const now = Date.now();
    const end = nextEnd(people, now);
    if (end !== undefined && !signal.aborted) timer = setTimeout(tell, Math.min(end - now, LONGEST));
  }

  const heard = { users: Promise.withResolvers<void>(), tokens: Promise.withResolvers<void>() };

  async function follow(part: 'users' | 'tokens', prefix: string): Promise<void> {
    for await (const { entries } of kv.watch(prefix, signal)) {
      const now = valuesOf(prefix, entries);
      // One who is removed leaves his key, so that there is none at all is no work of covey's.
      const lost = part === 'users' && entries.length === 0 ? Object.keys(file.value().users ?? {}) : [];
      if (lost.length > 0) {
        logger.error(
          `Consul has lost all users. This node uses its cached users (${lost.join(', ')}) until a user is added again.`,
        );
      } else {
        const writing = file.set({ ...file.value(), [part]: now });
        people = storedPeople();
        tell();
        await written(logger, writing);
      }
      heard[part].resolve();
    }
  }

  /** Whatever fails, what is taken back later has to be heard of. */
  async function keepFollowing(part: 'users' | 'tokens', prefix: string): Promise<void> {
    while (!signal.aborted) {
      try {
        await follow(part, prefix);
      } catch (thrown) {
        logger.error(`Cannot watch the ${part} in Consul, will retry: ${asCoveyError(thrown).message}`);
        await sleep(1_000, signal);
      }
    }
  }

  const done = Promise.all([keepFollowing('users', USER_PREFIX), keepFollowing('tokens', TOKEN_PREFIX)]).then(
    () => undefined,
  );
  const waiting = new AbortController();
  const late = sleep(patience, AbortSignal.any([signal, waiting.signal]));
  await Promise.race([Promise.all([heard.users.promise, heard.tokens.promise]), late, done]);
  waiting.abort();
  tell();

  return {
    recognise: (shown) => recognise(peopleIfLoaded(), shown, Date.now()),
    named: (person) => recogniseNamed(peopleIfLoaded(), person),
    takesTokens: () => people.tokens.size > 0,
    onRightsChanged: (again) => listeners.push(again),
    done,
  };
}

const valuesOf = (prefix: string, entries: readonly KvEntry[]): Record<string, string> =>
  Object.fromEntries(entries.map(({ key, value }) => [key.slice(prefix.length), value]));
