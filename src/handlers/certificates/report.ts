import type { ClusterContext } from '../../cluster/context.ts';
import { findApp, recordsOf } from '../../cluster/records.ts';
import { type ClusterView, type RecordedApp, recordedAppsIn } from '../../cluster/view.ts';
import type { CertificateStatus } from '../../generated/covey/v1/CertificateStatus.ts';
import type { HeldCertificate } from '../../generated/covey/v1/HeldCertificate.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import { problemText } from '../../lib/problem.ts';
import type { Fact } from '../../observed/facts.ts';
import { isWildcardHost, probeHostOf } from '../../render/wildcards.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { DnsOrder, DnsOrders } from './dns-orders/dns-orders.ts';
import { dnsOrderKey, ORDER_TIMEOUT_MS, parseDnsOrderState } from './dns-orders/state.ts';
import type { FirstOrders } from './orders/orders.ts';
import { describeWaitingOrder, dnsOrderFailureText, siteCertificateProblems } from './problems.ts';
import type { ServedCertificate } from './served.ts';
import { type TlsHost, tlsHostsOf } from './tls-hosts.ts';

type ReportDeps = Pick<ClusterContext, 'kv' | 'peer' | 'memory' | 'timeouts'> & Pick<DnsOrders, 'orders'>;

/** Returns one app, or all apps for an empty name. Errors: `not-found`. */
function selectApps(view: ClusterView, app: string): readonly RecordedApp[] {
  if (app === '') return recordedAppsIn(view);
  findApp(recordsOf(view.apps), app);
  return recordedAppsIn(view).filter(({ name }) => name === app);
}

/** Returns the HTTPS hosts of one app, or of all apps for an empty name, if the node is the master. */
function tlsHostsOn(node: string, view: ClusterView | undefined, app: string): TlsHost[] {
  return recordedAppsIn(view ?? { apps: [] })
    .filter(({ name, record }) => record.master === node && (app === '' || name === app))
    .flatMap(({ record }) => tlsHostsOf(record));
}

const hasWaitingOrder = (memory: ReportDeps['memory'], { record }: RecordedApp): boolean =>
  memory
    .waitingOrders(record.master)
    .some(({ host }) => tlsHostsOf(record).some((each) => each.host === host));

/** Reports the certificates that this node's Caddy serves for the apps whose master it is. */
export function servedCertificatesHandler(deps: {
  node: string;
  view: () => ClusterView | undefined;
  probe: (host: string, signal: AbortSignal) => Promise<ServedCertificate | null>;
}): RpcHandlers['Peer']['ServedCertificates'] {
  return async ({ app }, { signal }) => {
    const hosts = tlsHostsOn(deps.node, deps.view(), app)
      // A handshake would order a certificate for an exact host, but not for a wildcard's probe.
      .filter(({ host, isOnDemand }) => !isOnDemand || isWildcardHost(host));
    const certificates: HeldCertificate[] = [];
    for (const { host } of hosts) {
      const served = await deps.probe(probeHostOf(host), signal);
      if (served) certificates.push({ host, issuer: served.issuer, until: served.expiresAt });
    }
    return { certificates };
  };
}

/** Lists the HTTPS hosts of apps, each with the certificate that its master serves. */
export function siteCertificatesHandler({
  peer,
  memory,
  timeouts,
  orders,
}: ReportDeps): RpcHandlers['Cluster']['SiteCertificates'] {
  return async ({ app }, { signal }) => {
    const apps = selectApps(memory.view(), app).filter(({ record }) => tlsHostsOf(record).length > 0);
    const masters = [...new Set(apps.map(({ record }) => record.master))];
    const query = async (node: string) =>
      (await peer(node).ServedCertificates({ app }, { signal, deadline: timeouts.examine })).certificates;
    const replies = await Promise.all(masters.map((node) => query(node).catch(asCoveyError)));
    const dnsOrders = orders({ apps });
    const faults = siteCertificateProblems(memory, memory.nodes(), { now: Date.now() });
    const certificates = apps.flatMap(({ name, record }) =>
      tlsHostsOf(record).map(({ host, isOnDemand }): CertificateStatus => {
        const site = { app: name, host, node: record.master };
        const reply = replies[masters.indexOf(record.master)];
        if (reply instanceof CoveyError) {
          const problem = `Cannot read the certificate of ${host} from ${record.master}.`;
          return { ...site, state: 'unknown', problem, detail: singleLine(reply.message) };
        }
        const { issuer = '', until = 0 } = reply?.find((each) => each.host === host) ?? {};
        const waiting = memory.waitingOrders(record.master).find((each) => each.host === host);
        const found = dnsOrders.find((each) => each.app === name && each.host === host);
        const order = found && isInEffect(found, until) ? found : undefined;
        const obstacle = until === 0 && waiting ? waitingFields(name, waiting) : undefined;
        if (obstacle) return { ...site, issuer, expiresAt: 0, ...withFailedOrder(obstacle, order) };
        const fault = faults.find((each) => each.app === name && each.subject === host);
        const problem = (order && dnsOrderFailureText(order)) ?? (fault ? problemText(fault) : '');
        const state = stateOf(until, problem !== '', isOnDemand && order === undefined);
        return { ...site, issuer, expiresAt: until, state, problem, ...(order && orderFields(order)) };
      }),
    );
    return { certificates };
  };
}

function stateOf(expiresAt: number, hasProblem: boolean, isOnDemand: boolean): string {
  if (expiresAt > Date.now()) return hasProblem ? 'not-renewed' : 'valid';
  if (expiresAt > 0) return 'expired';
  if (hasProblem) return 'failed';
  return isOnDemand ? 'on-demand' : 'pending';
}

/** Returns undefined if neither DNS nor a failed order delays the certificate. */
function waitingFields(app: string, order: Fact<'order'>): CertificateStatus | undefined {
  const texts = describeWaitingOrder(app, order);
  if (texts === undefined) return undefined;
  const fields = { detail: singleLine(order.error), retryAt: order.orderAt };
  if (order.dns === '') return { state: 'failed', problem: texts.message, ...fields };
  return { state: 'waiting-for-dns', problem: `${texts.message} ${texts.fix}`, ...fields };
}

function orderFields({ state: { failure, retryAt, isOrdering } }: DnsOrder): CertificateStatus {
  return { dnsChallenge: true, detail: failure?.detail ?? '', retryAt: isOrdering ? 0 : retryAt };
}

/** Returns false for a host whose served certificate is from Caddy, and that has no other order. */
const isInEffect = ({ host, state }: DnsOrder, expiresAt: number): boolean =>
  isWildcardHost(host) ||
  state.isOrdering ||
  state.failure !== undefined ||
  state.issued.some((each) => each.expiresAt === expiresAt);

/** If both challenges fail, fixing either one is enough, so both causes are listed. */
function withFailedOrder(obstacle: CertificateStatus, order: DnsOrder | undefined): CertificateStatus {
  const failure = order && dnsOrderFailureText(order);
  if (order === undefined || failure === undefined) return obstacle;
  const own = orderFields(order);
  const detail = [own.detail, obstacle.detail].filter(Boolean).join(' ');
  return { ...own, state: 'failed', problem: `${failure} ${obstacle.problem}`, detail };
}

/** Orders the missing certificates of the apps whose master this node is. */
export function retryOrdersHandler(deps: {
  node: string;
  view: () => ClusterView | undefined;
  retry: FirstOrders['retry'];
}): RpcHandlers['Peer']['RetryOrders'] {
  return async ({ app }) => await deps.retry(tlsHostsOn(deps.node, deps.view(), app).map(({ host }) => host));
}

/** Starts the orders that wait for DNS or for a backoff, except those that wait for a rate limit. */
export function retryCertificatesHandler({
  kv,
  peer,
  memory,
  orders,
}: ReportDeps): RpcHandlers['Cluster']['RetryCertificates'] {
  return async ({ app }, { signal }) => {
    const hosts: string[] = [];
    const rateLimited: string[] = [];
    const apps = selectApps(memory.view(), app);
    for (const host of new Set(orders({ apps }).map((each) => each.host))) {
      const entry = await kv.get(dnsOrderKey(host), { signal, consistent: true });
      const state = parseDnsOrderState(entry);
      const isRunning = state.isOrdering && Date.now() < state.attemptAt + ORDER_TIMEOUT_MS;
      if (entry === undefined || state.retryAt === 0 || isRunning) continue;
      if (state.failure?.cause === 'rate-limit') rateLimited.push(host);
      else {
        // If the key has changed, a node has just started the next attempt.
        await kv.cas(entry.key, JSON.stringify({ ...state, retryAt: 0 }), entry.modifyIndex, signal);
        hosts.push(host);
      }
    }
    const masters = new Set(
      apps.filter((each) => hasWaitingOrder(memory, each)).map(({ record }) => record.master),
    );
    // Every master gets the call before the failure of one is reported.
    const calls = [...masters].map((node) => peer(node).RetryOrders({ app }, { signal }));
    await Promise.allSettled(calls);
    for (const reply of await Promise.all(calls)) {
      hosts.push(...reply.hosts);
      rateLimited.push(...reply.rateLimited);
    }
    return { hosts: [...new Set(hosts)], rateLimited: [...new Set(rateLimited)] };
  };
}
