import { join } from 'node:path';
import { z } from 'zod';
import {
  type AuthenticatedCaller,
  authenticateCaller,
  authenticateSignedIn,
  authenticateTokenId,
  type CallerCredentials,
  nextTokenExpiry,
  parseAccessData,
} from '../../access/authenticate.ts';
import { parseBinding } from '../../access/binding.ts';
import { authenticateDelegator, type Delegator, type LoginState } from '../../access/delegation.ts';
import { LOGIN_PREFIX, TOKEN_PREFIX, USER_PREFIX } from '../../app/keys.ts';
import type { Kv, KvEntry } from '../../consul/kv.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import { sleep } from '../../lib/sleep.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../../lib/state-file.ts';

/** Authenticates callers against the current users and tokens. The peer uses it on each call. */
export interface NodeAccess {
  recognise(credentials: CallerCredentials): AuthenticatedCaller;
  /**
   * Authenticates a user who has signed in with the identity provider.
   * @throws CoveyError the errors of `authenticateSignedIn`
   */
  authenticateSignedIn(user: Parameters<typeof authenticateSignedIn>[1]): AuthenticatedCaller;
  /** Identifies the holder of a token that was verified earlier. Throws like `recognise`. */
  authenticateTokenId(id: string): AuthenticatedCaller;
  /** Identifies the person for whom covey acts automatically. Throws like `authenticateDelegator`. */
  authenticateDelegator(delegator: Delegator, settings: LoginState['settings']): AuthenticatedCaller;
  /** Returns the nodes that a tenant may use. An empty list allows all nodes. */
  allowedNodes(tenant: string): readonly string[];
  /** Returns whether any token exists. */
  acceptsTokens(): boolean;
  /** Calls `listener` after each change to the users or tokens, and when a token expires. */
  onRightsChanged(listener: () => void): void;
  /** Resolves once the signal has aborted and the watches have stopped. */
  done: Promise<void>;
}

const valuesSchema = z.record(z.string(), z.string());
const accessFileSchema = z.object({
  /** Missing until Consul has returned the users. An empty list makes every operator an admin. */
  users: valuesSchema.optional(),
  tokens: valuesSchema,
  /** The account bindings, and when this node first read them, in Unix milliseconds. */
  logins: valuesSchema.optional(),
  loginsSince: z.number().optional(),
});

const PREFIXES = { users: USER_PREFIX, tokens: TOKEN_PREFIX, logins: LOGIN_PREFIX };
type Part = keyof typeof PREFIXES;
const PARTS = Object.keys(PREFIXES) as Part[];

/** How long a starting peer waits for the changes that were made while it was down. */
const INITIAL_LOAD_TIMEOUT_MS = 3_000;
/** The longest delay that `setTimeout` accepts. */
const MAX_TIMER_DELAY_MS = 2 ** 31 - 1;

/**
 * Watches the users, tokens and account bindings in Consul and caches them on disk, so that a blocked user stays
 * blocked on a node that starts without Consul. If no users are cached, only node certificates are
 * accepted until Consul responds.
 */
export async function startAccess(deps: {
  state: string;
  kv: Pick<Kv, 'watch'>;
  logger: Logger;
  signal: AbortSignal;
  initialLoadTimeoutMs?: number;
}): Promise<NodeAccess> {
  const { kv, logger, signal, initialLoadTimeoutMs = INITIAL_LOAD_TIMEOUT_MS } = deps;
  const file = await openStateFile(join(deps.state, 'access.json'), {
    schema: accessFileSchema,
    empty: { tokens: {} },
    loss: logStateLoss(logger, 'only node certificates are accepted until Consul responds'),
    sync: true,
  });
  const parseStored = () => {
    const { users = {}, tokens } = file.value();
    return parseAccessData({ users, tokens });
  };
  const parseBindings = (): LoginState['bindings'] => {
    const { logins } = file.value();
    return logins && new Map(Object.entries(logins).map(([name, value]) => [name, parseBinding(value)]));
  };
  let accessData = parseStored();
  let bindings = parseBindings();
  const accessDataIfLoaded = () => (file.value().users === undefined ? undefined : accessData);
  const listeners: (() => void)[] = [];
  let timer: NodeJS.Timeout | undefined;
  signal.addEventListener('abort', () => clearTimeout(timer));

  function notifyListeners(): void {
    for (const listener of listeners) listener();
    clearTimeout(timer);
    const now = Date.now();
    const expiresAt = nextTokenExpiry(accessData, now);
    if (expiresAt !== undefined && !signal.aborted)
      timer = setTimeout(notifyListeners, Math.min(expiresAt - now, MAX_TIMER_DELAY_MS));
  }

  const loaded = new Map(PARTS.map((part) => [part, Promise.withResolvers<void>()]));

  async function watch(part: Part): Promise<void> {
    const prefix = PREFIXES[part];
    for await (const { entries } of kv.watch(prefix, signal)) {
      const current = valuesOf(prefix, entries);
      // A removed user's key stays in Consul, so covey itself never empties the list.
      const lost = part === 'users' && entries.length === 0 ? Object.keys(file.value().users ?? {}) : [];
      if (lost.length > 0) {
        logger.error(
          `Consul has lost all users. This node uses its cached users (${lost.join(', ')}) until a user is added again.`,
        );
      } else {
        const since = part === 'logins' && { loginsSince: file.value().loginsSince ?? Date.now() };
        const writing = file.set({ ...file.value(), ...since, [part]: current });
        accessData = parseStored();
        bindings = parseBindings();
        notifyListeners();
        await logFailedWrite(logger, writing);
      }
      loaded.get(part)?.resolve();
    }
  }

  /** Restarts the watch after any error, so that later revocations still take effect. */
  function watchWithRetry(part: Part): Promise<void> {
    const onError = ({ message }: Error) =>
      logger.error(`Cannot watch the ${part} in Consul, will retry: ${message}`);
    return poll(() => watch(part), { intervalMs: 1_000, reportRepeats: true, onError }, signal);
  }

  const done = Promise.all(PARTS.map(watchWithRetry)).then(() => undefined);
  const waiting = new AbortController();
  const timeout = sleep(initialLoadTimeoutMs, AbortSignal.any([signal, waiting.signal]));
  await Promise.race([Promise.all([...loaded.values()].map(({ promise }) => promise)), timeout, done]);
  waiting.abort();
  notifyListeners();

  return {
    recognise: (credentials) => authenticateCaller(accessDataIfLoaded(), credentials, Date.now()),
    authenticateSignedIn: (user) => authenticateSignedIn(accessDataIfLoaded(), user),
    authenticateTokenId: (id) => authenticateTokenId(accessDataIfLoaded(), id, Date.now()),
    authenticateDelegator: (delegator, settings) => {
      const logins = { bindings, settings, defaultSignInAt: file.value().loginsSince ?? 0 };
      return authenticateDelegator(accessDataIfLoaded(), logins, delegator, Date.now());
    },
    allowedNodes: (tenant) => {
      const user = accessData.users.get(tenant);
      return user && 'role' in user && user.role === 'tenant' && !user.removed
        ? (user.limits?.nodes ?? [])
        : [];
    },
    acceptsTokens: () => accessData.tokens.size > 0,
    onRightsChanged: (listener) => listeners.push(listener),
    done,
  };
}

const valuesOf = (prefix: string, entries: readonly KvEntry[]): Record<string, string> =>
  Object.fromEntries(entries.map(({ key, value }) => [key.slice(prefix.length), value]));
