import type { AppRecord } from '../app/record.ts';
import type { ServedRoutes } from '../cluster/served.ts';
import type { ClusterView } from '../cluster/view.ts';
import type { Finding } from '../lib/check.ts';
import type { Applier } from './applier.ts';
import type { BalanceControl } from './balance.ts';
import type { CaddyDetour, CaddyRequests } from './caddy/caddy.ts';
import type { OrderGate } from './certificates/order-gate.ts';
import type { OutageCertificates } from './outage-page.ts';
import type { SetReplacements } from './replacements.ts';
import type { ProxyRoutes } from './routes.ts';

/** The node's proxies, kept in sync with the records. */
export interface NodeProxies {
  /** The view that this node stored when it last ran. */
  remembered: ClusterView | undefined;
  /**
   * Returns the newest view, or the stored one. Undefined if this node has never read the records.
   */
  view(): ClusterView | undefined;
  /** Returns true once Consul has sent the records since the peer started. */
  hasLiveRecords(): boolean;
  progress: ProxyRoutes['progress'];
  served: ServedRoutes;
  /** Waits for the first view from Consul. If the signal aborts first, returns the stored view. */
  waitForView(signal: AbortSignal): Promise<ClusterView | undefined>;
  check(name: string, record: AppRecord, signal: AbortSignal): Promise<void>;
  /**
   * Returns `Applier.show` for the newest view, including all rejected parts.
   * @throws CoveyError `not-found` for an unknown app
   */
  show(app: string | undefined): ReturnType<Applier['show']>;
  /** Resolves once Caddy has released its previous configuration. */
  idle(): Promise<void>;
  requests: CaddyRequests['requests'];
  closeIdle: CaddyRequests['closeIdle'];
  balance: BalanceControl;
  standIn: SetReplacements;
  pause: ProxyRoutes['pause'];
  /** Makes the proxies reload their complete configuration. */
  reload(): void;
  detour: CaddyDetour['detour'];
  orders: OrderGate;
  outageCertificates: OutageCertificates;
  /** Reports whether HAProxy encrypts its traffic to the other nodes. */
  encryption(): Finding;
  /** Reports whether the containers of published ports see their clients' addresses. */
  clientAddresses(): Finding;
  close(): Promise<void>;
}
