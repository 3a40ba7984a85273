import { type Balanced, balancedServicesOn } from '../app/definition/balanced.ts';
import { upstreamsOf } from '../app/entrances/upstreams.ts';
import { type AppRecord, siteUrls } from '../app/record.ts';
import type { BalanceState, ClusterView } from '../cluster/view.ts';
import type { CaddyBalance } from '../render/balance.ts';
import type { CaddyApp } from '../render/caddy.ts';
import { HOST_UPSTREAM_SUFFIX } from '../render/caddyfile/host-upstreams.ts';
import type { HaproxyBalance } from '../render/haproxy/balance.ts';
import type { HaproxyApp } from '../render/haproxy/config.ts';

/** Controls whether this node receives load-balanced requests for an app. */
export interface BalanceControl {
  /**
   * Sets the local state and resolves once Caddy has applied it. Undefined reverts to the record.
   */
  set(app: string, state: BalanceState | undefined, signal: AbortSignal): Promise<void>;
  /**
   * Whether this node's check site reports the app as up. With `https`, all of the app's hosts must
   * also have certificates.
   */
  isServing(app: string, scheme: 'http' | 'https', signal: AbortSignal): Promise<boolean>;
}

/** Returns the record's `balanced` field if it has several nodes and at least one host. */
function balancedIn({ balanced }: AppRecord): Balanced | undefined {
  return balanced && balanced.nodes.length > 1 && balanced.hosts.length > 0 ? balanced : undefined;
}

/** Returns the targets for the ports of services that run on several nodes and have no site. */
export function spreadPorts(
  { balanced, ct }: AppRecord,
  members: ClusterView['members'],
): HaproxyApp['spread'] {
  const { ports = [], nodes = [] } = balanced ?? {};
  if (ports.length === 0) return undefined;
  return {
    containers: ports.flatMap((service) => ct[service] ?? []),
    nodes: members.filter(({ name }) => nodes.includes(name)).map(({ name, address }) => ({ name, address })),
  };
}

function upstreams(record: AppRecord): string[] {
  return upstreamsOf(record, record.balanced?.services ?? []).map(
    ({ container, port, onHost }) => `${container}${onHost ? HOST_UPSTREAM_SUFFIX : ''}:${port}`,
  );
}

/** Returns those of the load-balanced hosts that are served over TLS. */
function tlsHosts(record: AppRecord, hosts: readonly string[]): string[] {
  const secure = siteUrls(record).flatMap((url) => /^https:\/\/([^:/]+)/.exec(url)?.[1] ?? []);
  return [...new Set(secure)].filter((host) => hosts.includes(host));
}

/**
 * Returns the app's load balancing for HAProxy, or undefined if its sites run only on the master.
 */
export function haproxyBalance(record: AppRecord): HaproxyBalance | undefined {
  const balanced = balancedIn(record);
  if (balanced === undefined) return undefined;
  const { nodes, hosts } = balanced;
  return { nodes, hosts, tlsHosts: tlsHosts(record, hosts), checks: upstreams(record).length };
}

/**
 * Adds load balancing to an app for this node's Caddy. Each of the app's nodes serves the balanced
 * sites as if it were the master.
 */
export function withCaddyBalance(app: CaddyApp, record: AppRecord, node: string): CaddyApp {
  const balanced = balancedIn(record);
  const isMaster = app.master === node;
  if (balanced === undefined || (!isMaster && balancedServicesOn(node, record).length === 0)) return app;
  const { hosts } = balanced;
  const balance: CaddyBalance = {
    hosts,
    tlsHosts: tlsHosts(record, hosts),
    upstreams: upstreams(record),
    isMaster,
  };
  // A node that holds or forwards requests must get no new ones, but must not cut off those that it
  // holds.
  return { ...app, master: node, balance: app.isAside ? { ...balance, out: 'leaving' } : balance };
}

/**
 * Applies the node's local state to an app. A state with a record applies only to the generation
 * that it was set for.
 */
export function withBalanceState(app: CaddyApp, index: number, state: BalanceState | undefined): CaddyApp {
  const { balance } = app;
  if (balance === undefined || state === undefined) return app;
  if ('out' in state) return { ...app, balance: { ...balance, out: state.out } };
  const { record } = state;
  if (state.index !== index || !record.balanced) return app;
  const { hosts } = record.balanced;
  // A new host gets no requests before the commit, so its certificate may be missing until then.
  const checkedHosts = tlsHosts(record, hosts).filter((host) => balance.tlsHosts.includes(host));
  return {
    ...app,
    caddyfile: record.caddyfile,
    balance: { ...balance, hosts, tlsHosts: checkedHosts, upstreams: upstreams(record) },
  };
}
