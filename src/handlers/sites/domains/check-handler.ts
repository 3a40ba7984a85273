import type { ClusterContext } from '../../../cluster/context.ts';
import { currentReportOf } from '../../../cluster/node-reports.ts';
import { findApp, recordsOf } from '../../../cluster/records.ts';
import type { ClusterView } from '../../../cluster/view.ts';
import type { CertificateStatus } from '../../../generated/covey/v1/CertificateStatus.ts';
import type { DomainPort__Output as DomainPort } from '../../../generated/covey/v1/DomainPort.ts';
import type { ProbeSiteReply__Output as ProbeSiteReply } from '../../../generated/covey/v1/ProbeSiteReply.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { withTimeout } from '../../../lib/timeout.ts';
import type { CallContext, RpcHandlers } from '../../../rpc/handler.ts';
import {
  firstFailedStep,
  portsVerdict,
  type StepVerdict,
  skippedVerdict,
} from '../../../workflows/domain-steps.ts';
import type { SiteProbe } from '../probe.ts';
import { isHoldingRequests } from '../problems.ts';
import { isFailureStatus } from '../request.ts';
import { appServingUrl } from '../targets.ts';
import { type AddressProbeDeps, isRedirectLoop, probeAddresses } from './address-probes.ts';
import { cdnVerdict, dnsVerdict, type IdentifiedAddress, identifyAddress } from './address-steps.ts';
import { allowsDnsChallenge, caaIdentityOf, checkCaa, usesClusterAcme } from './caa.ts';
import { type HostDnsDeps, isInPublicDns, resolveHostDns } from './host-dns.ts';
import {
  certificateVerdict,
  containerVerdict,
  routeVerdict,
  type SiteFindings,
  unservedRouteVerdict,
} from './site-steps.ts';
import { type DomainTarget, findDomainTarget } from './target.ts';

export interface DomainCheckDeps
  extends HostDnsDeps,
    AddressProbeDeps,
    Pick<ClusterContext, 'memory' | 'peer' | 'logger'> {
  /** The certificate report, behind its access rule. */
  siteCertificates: RpcHandlers['Cluster']['SiteCertificates'];
  /** Whether `edge.proxyProtocol` is set. */
  expectsProxyHeader(): boolean;
}

const DNS_TIMEOUT_MS = 5_000;
/** Longer than the master's probe waits for the app. */
const ORIGIN_TIMEOUT_MS = 12_000;

const NOT_PROBED: ProbeSiteReply = { state: 'unknown', cause: '' };
const NO_REPLY: ProbeSiteReply = { state: 'unknown', cause: 'the master did not reply' };

/** Handles `CheckDomain`. Every step runs even if an earlier one fails, so that one call shows all faults. */
export function checkDomainHandler(deps: DomainCheckDeps): RpcHandlers['Cluster']['CheckDomain'] {
  const { node, memory, resolver } = deps;
  return async (request, call) => {
    const { signal } = call;
    const view = memory.view();
    const target = findDomainTarget(view, request.host, call.caller);
    const { host } = target;
    const cluster = deps.addresses();
    const [dns, certificate] = await Promise.all([
      isInPublicDns(host)
        ? withTimeout(DNS_TIMEOUT_MS, signal, (limit) => resolveHostDns(resolver, host, cluster, limit))
        : undefined,
      findCertificate(deps, target, call),
    ]);
    const [probes, caa] = await Promise.all([
      probeAddresses(deps, { target, addresses: dns?.addresses ?? [], cluster }, call),
      caaVerdict(deps, target, certificate, signal),
    ]);
    const isRoutable = currentReportOf(memory.nodes(), target.app?.record.master ?? null) !== undefined;
    const addresses = probes.map((probe) =>
      identifyAddress(probe, cluster, { served: certificate, isRoutable }),
    );
    const entries = addresses.filter(({ role }) => role === 'cluster');
    const hasHandshake = entries.some(({ site }) => site?.certificate);
    // A handshake would order the certificate of a host that may not reach the cluster yet.
    const mayProbe = certificate?.state !== 'on-demand' || hasHandshake;
    const origin = mayProbe ? await probeOrigin(deps, target, signal) : NOT_PROBED;
    signal.throwIfAborted();

    const app = target.app && findApp(recordsOf([target.app]), target.app.name);
    const site = app && { ...target, app, memory, entries, certificate, origin };
    const inside = siteVerdicts(deps, view, host, site);
    const ports = addresses.flatMap(portMessagesOf);
    const hasDnsChallenge = usesDnsChallenge(deps, target);
    const needsPublicAddress = usesPublicCa(deps, target) && !hasDnsChallenge;
    const adjust = isServedByProxies(addresses) ? asWarning : (verdict: StepVerdict) => verdict;
    const verdicts = {
      dns: dns
        ? dnsVerdict(dns, addresses, { cluster, needsPublicAddress, hasDnsChallenge })
        : skippedVerdict(`Clients resolve ${host} without DNS.`),
      caa: adjust(caa),
      cdn: cdnVerdict(addresses, cluster, {
        isOriginFailing: isOriginFailing(origin, inside),
        respondsToProbes: isRoutable && origin !== NO_REPLY,
      }),
      ports: portsVerdict(ports, node),
      ...inside,
      certificate: adjust(inside.certificate),
    };
    const steps = Object.entries(verdicts).map(([name, verdict]) => ({ name, ...verdict }));
    const nodeAddress = view.members.find(({ name }) => name === node)?.address ?? '';
    return {
      host,
      app: app?.name ?? '',
      steps,
      failedStep: firstFailedStep(steps),
      ports,
      node,
      nodeAddress,
    };
  };
}

type SiteVerdicts = Record<'certificate' | 'route' | 'container', StepVerdict>;

function siteVerdicts(
  deps: DomainCheckDeps,
  view: ClusterView,
  host: string,
  site: SiteFindings | undefined,
): SiteVerdicts {
  if (site === undefined) {
    const skipped = skippedVerdict('The address has no app.');
    return { certificate: skipped, route: unservedRouteVerdict(view, host), container: skipped };
  }
  return {
    certificate: certificateVerdict(site),
    route: routeVerdict(site, deps.expectsProxyHeader()),
    container: containerVerdict(site),
  };
}

const isOriginFailing = (origin: ProbeSiteReply, verdicts: SiteVerdicts): boolean =>
  origin.state === 'failed' || Object.values(verdicts).some(({ state }) => state === 'failed');

/** Whether proxies with their own certificates serve the site, so that clients do not need the cluster's. */
function isServedByProxies(addresses: readonly IdentifiedAddress[]): boolean {
  const isServing = (probe: IdentifiedAddress): boolean =>
    probe.arrival !== 'other' &&
    probe.site?.response !== undefined &&
    !isFailureStatus(probe.site.response.status) &&
    !isRedirectLoop(probe);
  return addresses.every(({ role }) => role === 'proxy') && addresses.some(isServing);
}

const asWarning = (verdict: StepVerdict): StepVerdict =>
  verdict.state === 'failed'
    ? { ...verdict, state: 'warning', message: `${verdict.message} Clients get the proxy's certificate.` }
    : verdict;

const portMessagesOf = ({ address, node = '', ports }: IdentifiedAddress): DomainPort[] =>
  ports.map(({ port, state }) => ({ address, port, node, fromNode: state, fromClient: '' }));

const usesPublicCa = ({ issuer }: DomainCheckDeps, { tls }: DomainTarget): boolean =>
  tls !== undefined && usesClusterAcme(tls, issuer()) && caaIdentityOf(issuer()) !== undefined;

const usesDnsChallenge = ({ issuer }: DomainCheckDeps, { tls }: DomainTarget): boolean =>
  tls !== undefined && usesClusterAcme(tls, issuer()) && allowsDnsChallenge(tls.host, issuer());

async function findCertificate(
  { siteCertificates }: DomainCheckDeps,
  { app, tls }: DomainTarget,
  call: CallContext,
): Promise<CertificateStatus | undefined> {
  if (!app || !tls) return undefined;
  const { certificates = [] } = await siteCertificates({ app: app.name }, call);
  return certificates.find(({ host }) => host === tls.host);
}

async function caaVerdict(
  { resolver, issuer }: DomainCheckDeps,
  { host, url, app, tls }: DomainTarget,
  certificate: CertificateStatus | undefined,
  signal: AbortSignal,
): Promise<StepVerdict> {
  const site = app ? tls : { host, acceptsClusterAcme: (internalCa: boolean) => !internalCa };
  if (!site || !usesClusterAcme(site, issuer()))
    return skippedVerdict("The site needs no certificate from the cluster's ACME CA.");
  const name = certificate?.dnsChallenge ? site.host : url.hostname;
  return await withTimeout(DNS_TIMEOUT_MS, signal, (limit) => checkCaa(resolver, name, issuer(), limit));
}

async function probeOrigin(
  { memory, peer, logger }: DomainCheckDeps,
  { app, url }: DomainTarget,
  signal: AbortSignal,
): Promise<ProbeSiteReply> {
  if (
    !app ||
    !currentReportOf(memory.nodes(), app.record.master) ||
    isHoldingRequests(memory.view(), app.name)
  )
    return NOT_PROBED;
  try {
    return await peer(app.record.master).ProbeSite(
      { url: url.href },
      { signal, deadline: ORIGIN_TIMEOUT_MS },
    );
  } catch (thrown) {
    // The site monitor's last report applies instead.
    logger.debug({ app: app.name }, `Cannot probe ${url.href}: ${asCoveyError(thrown).message}`);
    return NO_REPLY;
  }
}

/** Handles `ProbeSite`, with the probe of the site monitor. */
export function probeSiteHandler(
  memory: Pick<ClusterContext['memory'], 'view'>,
  probe: SiteProbe,
): RpcHandlers['Peer']['ProbeSite'] {
  return async (request, { signal }) => {
    const view = memory.view();
    const url = URL.parse(request.url);
    const app = url && appServingUrl(view, url);
    if (!url || !app) throw new CoveyError('not-found', 'No app serves the URL to probe.');
    return { cause: '', ...(await probe(url, (target) => appServingUrl(view, target) === app, signal)) };
  };
}
