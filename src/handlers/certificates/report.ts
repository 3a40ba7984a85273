import type { ClusterContext } from '../../cluster/context.ts';
import { findApp, recordsOf } from '../../cluster/records.ts';
import { type ClusterView, type RecordedApp, recordedAppsIn } from '../../cluster/view.ts';
import type { CertificateStatus } from '../../generated/covey/v1/CertificateStatus.ts';
import type { HeldCertificate } from '../../generated/covey/v1/HeldCertificate.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import { problemText } from '../../lib/problem.ts';
import { isWildcardHost, probeHostOf } from '../../render/wildcards.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { siteCertificateProblems, wildcardFailureText } from './problems.ts';
import type { ServedCertificate } from './served.ts';
import { tlsHostsOf } from './tls-hosts.ts';
import { ORDER_TIMEOUT_MS, parseWildcardOrderState, wildcardOrderKey } from './wildcards/state.ts';
import type { WildcardCertificates, WildcardOrder } from './wildcards/wildcards.ts';

type ReportDeps = Pick<ClusterContext, 'kv' | 'peer' | 'memory' | 'timeouts'> &
  Pick<WildcardCertificates, 'orders'>;

/** Returns one app, or all apps for an empty name. Errors: `not-found`. */
function selectApps(view: ClusterView, app: string): readonly RecordedApp[] {
  if (app === '') return recordedAppsIn(view);
  findApp(recordsOf(view.apps), app);
  return recordedAppsIn(view).filter(({ name }) => name === app);
}

/** Reports the certificates that this node's Caddy serves for the apps whose master it is. */
export function servedCertificatesHandler(deps: {
  node: string;
  view: () => ClusterView | undefined;
  probe: (host: string, signal: AbortSignal) => Promise<ServedCertificate | null>;
}): RpcHandlers['Peer']['ServedCertificates'] {
  return async ({ app }, { signal }) => {
    const hosts = recordedAppsIn(deps.view() ?? { apps: [] })
      .filter(({ name, record }) => record.master === deps.node && (app === '' || name === app))
      .flatMap(({ record }) => tlsHostsOf(record))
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
    const query = async (node: string) => {
      try {
        return (await peer(node).ServedCertificates({ app }, { signal, deadline: timeouts.examine }))
          .certificates;
      } catch (thrown) {
        return asCoveyError(thrown);
      }
    };
    const replies = await Promise.all(masters.map(query));
    const wildcards = orders({ apps });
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
        const order = wildcards.find((each) => each.app === name && each.host === host);
        const fault = faults.find((each) => each.app === name && each.subject === host);
        const problem = fault ? problemText(fault) : ((order && wildcardFailureText(order)) ?? '');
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

function orderFields({ state: { failure, retryAt, isOrdering } }: WildcardOrder): CertificateStatus {
  return { dnsChallenge: true, detail: failure?.detail ?? '', retryAt: isOrdering ? 0 : retryAt };
}

/** Cancels the backoff of failed wildcard orders, except those that wait for a rate limit. */
export function retryCertificatesHandler({
  kv,
  memory,
  orders,
}: ReportDeps): RpcHandlers['Cluster']['RetryCertificates'] {
  return async ({ app }, { signal }) => {
    const hosts: string[] = [];
    const rateLimited: string[] = [];
    for (const host of new Set(orders({ apps: selectApps(memory.view(), app) }).map((each) => each.host))) {
      const entry = await kv.get(wildcardOrderKey(host), { signal, consistent: true });
      const state = parseWildcardOrderState(entry);
      const isRunning = state.isOrdering && Date.now() < state.attemptAt + ORDER_TIMEOUT_MS;
      if (entry === undefined || state.retryAt === 0 || isRunning) continue;
      if (state.failure?.cause === 'rate-limit') rateLimited.push(host);
      else {
        // If the key has changed, a node has just started the next attempt.
        await kv.cas(entry.key, JSON.stringify({ ...state, retryAt: 0 }), entry.modifyIndex, signal);
        hosts.push(host);
      }
    }
    return { hosts, rateLimited };
  };
}
