// The peer checks a request only when it starts, and a WebSocket or a stream can then last for days. It
// therefore remembers the connections of signed-in users, and closes them when a user loses access.
import { join } from 'node:path';
import { z } from 'zod';
import type { AuthenticatedCaller } from '../../../access/authenticate.ts';
import { type ClusterView, recordOf } from '../../../cluster/view.ts';
import type { Logger } from '../../../lib/logger.ts';
import { poll } from '../../../lib/retry.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../../../lib/state-file.ts';
import type { HaproxyCommand } from '../../../proxy/haproxy/runtime.ts';
import { listSiteConnections } from '../../../proxy/haproxy/sessions.ts';
import { permittedPathOf, permittedUserOf } from './site-permission.ts';
import type { SiteRequest } from './site-request.ts';

const CHECK_INTERVAL_MS = 1_000;

/** How often the closed connections are forgotten, and the others are saved for a restart of the peer. */
const SAVE_INTERVAL_MS = 30_000;

/** A client's connection, and the token with which it has opened a part of a site. */
const connectionSchema = z.object({
  source: z.string(),
  token: z.string(),
  app: z.string(),
  host: z.string(),
  path: z.string(),
});
type Connection = z.infer<typeof connectionSchema>;

interface SignedInConnectionDeps {
  /** The peer's state directory. */
  state: string;
  /** The command socket of HAProxy's master process. */
  master: HaproxyCommand;
  view(): ClusterView | undefined;
  authenticateTokenId(id: string): AuthenticatedCaller;
  /** The listener is called when a user or a token changes, and when a token expires. */
  onRightsChanged(listener: () => void): void;
  logger: Pick<Logger, 'info' | 'warn' | 'error'>;
}

export interface SignedInConnections {
  /** Remembers the connection of a request that the user's sign-in has admitted. */
  add(request: SiteRequest, app: string, user: AuthenticatedCaller): void;
  /** Closes the connections of the users who lose access, until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
}

export function createSignedInConnections(deps: SignedInConnectionDeps): SignedInConnections {
  const { logger } = deps;
  const connections = new Map<string, Connection>();
  const remember = (connection: Connection) =>
    connections.set(Object.values(connection).join(' '), connection);

  function hasLostAccess({ token, app, host, path }: Connection): boolean {
    const record = recordOf(deps.view(), app);
    if (!record?.protection?.length) return false;
    return !permittedUserOf(() => deps.authenticateTokenId(token), record, { host, path });
  }

  /** Closes the connections that have lost access, and forgets those that are no longer open. */
  async function reconcile(signal: AbortSignal): Promise<void> {
    const known = [...connections];
    if (known.length === 0) return;
    const open = Map.groupBy(await listSiteConnections(deps.master, signal), ({ source }) => source);
    for (const [key, connection] of known) {
      const sessions = open.get(connection.source) ?? [];
      if (sessions.length > 0 && !hasLostAccess(connection)) continue;
      const { app, token } = connection;
      for (const session of sessions)
        if (await session.close())
          logger.info({ app, token }, 'Closed a connection, because its user has lost access');
      // A request may have added the connection again meanwhile.
      if (connections.get(key) === connection) connections.delete(key);
    }
  }

  return {
    add(request, app, user) {
      // Other clients share the connection of a proxy, so only a stream justifies closing it.
      if (user.tokenId === undefined || (request.isFromProxy && !request.isStream)) return;
      const { source, host } = request;
      remember({ source, token: user.tokenId, app, host, path: permittedPathOf(user, request) });
    },

    async run(signal) {
      const file = await openStateFile(join(deps.state, 'signed-in-connections.json'), {
        schema: z.array(connectionSchema),
        empty: [],
        loss: logStateLoss(logger, 'the connections that are open now survive the revocation of a token.'),
      });
      for (const connection of file.value()) remember(connection);
      const save = () => logFailedWrite(logger, file.set([...connections.values()]));
      let dueAt = 0;
      deps.onRightsChanged(() => {
        dueAt = 0;
      });
      async function reconcileIfDue(): Promise<void> {
        if (Date.now() < dueAt || connections.size === 0) return;
        dueAt = Date.now() + SAVE_INTERVAL_MS;
        await reconcile(signal).catch((thrown) => {
          dueAt = 0;
          throw thrown;
        });
        await save();
      }
      const onError = ({ message }: Error) =>
        logger.warn(`Cannot check the connections of signed-in users: ${message}`);
      await poll(reconcileIfDue, { intervalMs: CHECK_INTERVAL_MS, isAligned: true, onError }, signal);
      await save();
    },
  };
}
