import { upstreamsOf } from '../../../app/entrances/upstreams.ts';
import { projectOf } from '../../../app/identity.ts';
import { createAppFilter } from '../../../cluster/app-queries.ts';
import { type ClusterView, type RecordedApp, recordOf } from '../../../cluster/view.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { retry } from '../../../lib/retry.ts';
import type { Watched } from '../../../lib/watched.ts';
import type { HaproxyCommand } from '../../../proxy/haproxy/runtime.ts';
import { closeUnadmittedSessions } from '../../../proxy/haproxy/sessions.ts';
import type { AddressLists } from '../../../render/client-addresses.ts';
import { hasNarrowedSites, narrowedPortsOf, type RuleState } from './narrowed-rules.ts';
import { closeUpstreamConnections, type UpstreamConnectionDeps } from './upstream-connections.ts';

/** HAProxy's master process does not respond during a reload, and Caddy may be loading too. */
const RETRY = { intervalMs: 500, timeoutMs: 10_000 };

const appsWithRulesIn = createAppFilter(
  ({ record }) => record.protection?.length || record.port_protection?.length,
);

export interface OpenConnectionDeps extends UpstreamConnectionDeps {
  /** The command socket of HAProxy's master process. */
  master: HaproxyCommand;
  /** The view that the proxies had when the peer started. */
  remembered: ClusterView | undefined;
  /** Is set when the view changes, and again when the proxies serve it. */
  routes: Pick<Watched<ClusterView | undefined>, 'changes'>;
  /** Whether the proxies serve the newest view. */
  isServed(): boolean;
  addressLists(): AddressLists | undefined;
  logger: Pick<Logger, 'info' | 'error'>;
}

/**
 * Closes an app's open connections once the proxies enforce a narrower rule for it. The proxies check only
 * new connections and requests. Runs until the signal aborts.
 */
export async function closeOutdatedConnections(deps: OpenConnectionDeps, signal: AbortSignal): Promise<void> {
  const { engine, logger } = deps;

  async function closeOfPorts({ record }: RecordedApp, before: RuleState, now: RuleState): Promise<number> {
    const narrowed = narrowedPortsOf(before, now);
    if (narrowed.length === 0) return 0;
    return closeUnadmittedSessions(
      deps.master,
      narrowed.map((each) => ({ ...each, haproxy: record.haproxy })),
      signal,
    );
  }

  /** Caddy does not know the client of a connection to the app, so all of them are closed. */
  async function closeOfSites(
    { name, record }: RecordedApp,
    before: RuleState,
    now: RuleState,
  ): Promise<number> {
    if (!hasNarrowedSites(before, now)) return 0;
    const containers = await engine.containers({ project: projectOf(name), signal });
    if (containers.length === 0) return 0;
    const hostPorts = upstreamsOf(record).flatMap(({ onHost, port }) => (onHost ? port : []));
    return closeUpstreamConnections(deps, { containers, hostPorts }, signal);
  }

  let last = { view: deps.remembered, lists: deps.addressLists() };
  for await (const view of deps.routes.changes(signal)) {
    if (!deps.isServed()) continue;
    const [previous, lists] = [last, deps.addressLists()];
    last = { view, lists };
    // Ports come first, because they wait for nothing.
    for (const close of [closeOfPorts, closeOfSites])
      for (const app of appsWithRulesIn(view)) {
        const { name, record } = app;
        const old = recordOf(previous.view, name);
        if (old === undefined || (old === record && previous.lists === lists)) continue;
        try {
          const attempt = () => close(app, { record: old, lists: previous.lists }, { record, lists });
          const count = await retry(attempt, RETRY, signal);
          if (count > 0)
            logger.info({ app: name, count }, 'Closed open connections, because a rule admits fewer clients');
        } catch (thrown) {
          if (signal.aborted) return;
          const { message, hint } = asCoveyError(thrown);
          logger.error(
            { app: name, hint },
            `Cannot close the connections that were opened before the new rule: ${message}`,
          );
        }
      }
  }
}
