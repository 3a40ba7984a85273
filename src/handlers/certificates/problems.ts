import type { Memory } from '../../cluster/memory.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { type ClusterView, recordedAppsIn, recordOf } from '../../cluster/view.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../../lib/problem.ts';
import type { Fact } from '../../observed/facts.ts';
import { isWildcardHost } from '../../render/wildcards.ts';
import type { ProblemSource } from '../feature.ts';
import type { DnsOrder } from './dns-orders/dns-orders.ts';
import type { DnsOrderFailure } from './dns-orders/state.ts';
import { tlsHostsOf } from './tls-hosts.ts';

const detailsFix = (app: string): string => `Run \`covey domain certificates ${app}\` for details.`;

/** Returns a problem for each site certificate that its master reports as missing or overdue. */
export function siteCertificateProblems(
  memory: Pick<Memory, 'view' | 'faultyCertificates' | 'waitingOrders'>,
  nodes: readonly NodeStatus[],
  { now, only }: { now: number; only?: string },
): Problem[] {
  return nodes.flatMap(({ name: node = '', reachable }) =>
    (reachable ? memory.faultyCertificates(node) : [])
      // The report lags behind a move or a destroy by up to a minute.
      .filter(({ app }) => (only ?? app) === app && recordOf(memory.view(), app)?.master === node)
      .map(({ app, host, expiresAt }) => {
        const date = `${new Date(expiresAt).toISOString().slice(0, 19)}Z`;
        const expiry = `${expiresAt <= now ? 'expired' : 'expires'} at ${date} and has not been renewed`;
        const isMissing = expiresAt === 0;
        const order = memory.waitingOrders(node).find((each) => each.host === host);
        const waiting = isMissing && order ? describeWaitingOrder(app, order) : undefined;
        return statusProblem(isMissing ? 'certificate-missing' : 'certificate-not-renewed', {
          app,
          node,
          subject: host,
          message: `The TLS certificate of ${host} (${app}) ${isMissing ? 'is missing' : expiry}.`,
          fix: `Run \`docker logs covey-caddy\` on ${node} to find the cause.`,
          ...waiting,
        });
      }),
  );
}

/** Describes why a host has no certificate, in words that a tenant may see. */
export function describeWaitingOrder(
  app: string,
  { host, dns, error }: Fact<'order'>,
): { message: string; fix: string } | undefined {
  const subject = `The TLS certificate of ${host} (${app})`;
  if (dns !== '')
    return {
      message: `${subject} is waiting for DNS: ${dns}.`,
      fix: `Point the host's A and AAAA records at the cluster. If they are correct, run \`covey domain certificates ${app} --retry\`.`,
    };
  if (error === '') return undefined;
  return {
    message: `${subject} is missing: the order at the CA failed.`,
    fix: detailsFix(app),
  };
}

/** Returns a notice for each host that is waiting for DNS, unless it has one of these problems. */
function waitingForDnsNotices(
  { memory, view, nodes }: { memory: Memory; view: ClusterView; nodes: readonly NodeStatus[] },
  problems: readonly Problem[],
): Problem[] {
  const reachable = new Set(nodes.filter((node) => node.reachable).map(({ name }) => name));
  return recordedAppsIn(view).flatMap(({ name: app, record }) =>
    (reachable.has(record.master) ? memory.waitingOrders(record.master) : []).flatMap((order) => {
      const { host: subject, dns } = order;
      if (dns === '' || !tlsHostsOf(record).some(({ host }) => host === subject)) return [];
      if (problems.some((problem) => problem.app === app && problem.subject === subject)) return [];
      const texts = describeWaitingOrder(app, order);
      return texts
        ? [statusProblem('certificate-waiting-for-dns', { app, node: record.master, subject, ...texts })]
        : [];
    }),
  );
}

export const certificateProblemSource: ProblemSource = (cluster) => {
  const problems = siteCertificateProblems(cluster.memory, cluster.nodes, { now: cluster.now });
  return [problems, waitingForDnsNotices(cluster, problems)];
};

const DNS_ORDER_FAILURES: Readonly<Record<DnsOrderFailure['cause'], string>> = {
  'not-allowed': "the app's owner may not use that domain",
  'parent-wildcard': 'it needs DNS records of its own',
  provider: 'a request to the DNS provider failed',
  propagation: "the challenge record was not found on the zone's name servers",
  'rate-limit': 'a rate limit was reached',
  order: 'the order at the CA failed',
};

/** Describes the last failure in words that a tenant may see. Returns undefined if there is none. */
export function dnsOrderFailureText({ app, host, state: { failure, issued } }: DnsOrder): string | undefined {
  const action = issued.length > 0 ? 'renew' : 'obtain';
  const subject = isWildcardHost(host)
    ? `the wildcard certificate of ${host} (${app})`
    : `the certificate of ${host} (${app}) with a DNS challenge`;
  return failure && `Cannot ${action} ${subject}: ${DNS_ORDER_FAILURES[failure.cause]}.`;
}

/** Returns a problem for each host or wildcard whose last DNS-01 order failed. */
export function dnsOrderProblems(orders: readonly DnsOrder[]): Problem[] {
  return orders.flatMap((order) => {
    const { app, master: node, host: subject } = order;
    const message = dnsOrderFailureText(order);
    const fix = detailsFix(app);
    return message ? [statusProblem('certificate-order-failed', { app, node, subject, message, fix })] : [];
  });
}

/** Caddy's log does not explain a missing or overdue certificate while the peer is ordering it, or fails to. */
export const withDnsOrderFixes = (problems: readonly Problem[], orders: readonly DnsOrder[]): Problem[] =>
  problems.map((problem) => {
    const order = orders.find(({ app, host }) => app === problem.app && host === problem.subject);
    return order?.state.isOrdering || order?.state.failure
      ? { ...problem, fix: detailsFix(order.app) }
      : problem;
  });
