// The steps of a domain check inside the cluster: `certificate`, `route` and `container`.
import { appNodesOf } from '../../../app/definition/balanced.ts';
import { isAppStopped, stoppedServicesOf } from '../../../app/stopped.ts';
import type { Memory } from '../../../cluster/memory.ts';
import { appContainersIn, currentReportOf } from '../../../cluster/node-reports.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import { containerProblems, serviceProblems } from '../../../cluster/services.ts';
import type { ClusterView } from '../../../cluster/view.ts';
import type { CertificateStatus } from '../../../generated/covey/v1/CertificateStatus.ts';
import type { ProbeSiteReply__Output as ProbeSiteReply } from '../../../generated/covey/v1/ProbeSiteReply.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { isPublicRequest } from '../../../render/protection.ts';
import { isWildcardHost } from '../../../render/wildcards.ts';
import {
  failedVerdict,
  okVerdict,
  type StepVerdict,
  skippedVerdict,
  warningVerdict,
} from '../../../workflows/domain-steps.ts';
import { CADDY_UNREACHABLE } from '../probe.ts';
import { failingSiteProblems, isHoldingRequests } from '../problems.ts';
import { isFailureStatus } from '../request.ts';
import { type AddressProbe, isRedirectLoop } from './address-probes.ts';
import type { DomainTarget } from './target.ts';

/** The observations from which the steps of a served host are evaluated. */
export interface SiteFindings extends Omit<DomainTarget, 'app'> {
  app: ExistingRecord;
  memory: Pick<Memory, 'view' | 'nodes' | 'failingSites'>;
  /** The probes of the host's addresses that lead directly to the cluster. */
  entries: readonly AddressProbe[];
  /** The host's entry in the certificate report. */
  certificate: CertificateStatus | undefined;
  /** The result of a request to the master's own Caddy. */
  origin: ProbeSiteReply;
}

export function certificateVerdict(findings: SiteFindings): StepVerdict {
  const { host, url, app, certificate, entries } = findings;
  if (!certificate) return skippedVerdict('The site does not use HTTPS.');
  const { state = '', issuer = '', expiresAt = 0, problem = '', detail = '' } = certificate;
  const report = `covey domain certificates ${app.name}`;
  const fix = `Fix any earlier step that fails. Then run \`${report} --retry\`, and \`${report}\` for the result.`;
  const cause = [problem, detail].filter(Boolean).join(' ');
  const leaves = entries.flatMap(({ site }) => site?.certificate ?? []);
  if (leaves.some((leaf) => !leaf.checkHost(url.hostname)))
    return failedVerdict(
      `The certificate that clients receive is not valid for ${host}.`,
      "Correct the `tls` directive in the app's `CADDYFILE`.",
    );
  if (state === 'valid') return validCertificateVerdict(issuer, Number(expiresAt));
  if (state === 'on-demand') return onDemandVerdict(findings);
  if (state === 'not-renewed') return warningVerdict(cause, fix);
  if (state === 'unknown') return skippedVerdict(cause);
  // The report's own text names the record to change.
  if (state === 'waiting-for-dns') return failedVerdict(cause, fix);
  const result =
    state === 'expired' ? `The certificate of ${host} has expired.` : `${host} has no certificate yet.`;
  return failedVerdict(`${result} ${cause}`.trim(), fix);
}

function validCertificateVerdict(issuer: string, expiresAt: number): StepVerdict {
  const message = `The certificate from ${issuer} is valid until ${new Date(expiresAt).toISOString().slice(0, 19)}Z.`;
  if (issuer.includes('(STAGING)'))
    return warningVerdict(`${message} Browsers do not trust this test CA.`, 'Remove the setting `acme.ca`.');
  const isInternal = issuer.startsWith('Caddy Local Authority');
  return okVerdict(
    isInternal ? `${message} Clients must trust the root from \`covey cluster ca root\`.` : message,
  );
}

function onDemandVerdict({ host, app, entries }: SiteFindings): StepVerdict {
  const open = entries.flatMap(({ site }) => (site?.state === 'open' ? site : []));
  if (isWildcardHost(host) || open.length === 0)
    return skippedVerdict('Each host gets its own certificate during its first TLS handshake.');
  if (open.some(({ certificate }) => certificate)) return okVerdict('The certificate was issued on demand.');
  return failedVerdict(
    `The TLS handshake for ${host} failed, because Caddy has not obtained a certificate on demand.`,
    `Check again in a minute. If the limit for new hosts is reached, run \`covey domain add ${app.name} ${shellQuote(host)}\`.`,
  );
}

/** The verdict of the step `route` for a host that no app serves. */
export function unservedRouteVerdict({ swarm = [] }: ClusterView, host: string): StepVerdict {
  const owner = swarm.find((entry) => 'value' in entry && entry.value.domains.includes(host));
  if (owner) return okVerdict(`The nodes send ${host} to the swarm, for the key swarm/${owner.key}.`);
  return failedVerdict(
    `No app serves this address of ${host}.`,
    `Run \`covey domain add APP ${shellQuote(host)}\`.`,
  );
}

/** @param expectsProxyHeader whether nodes may ignore a request that has no PROXY header */
export function routeVerdict(findings: SiteFindings, expectsProxyHeader: boolean): StepVerdict {
  const { url, app, memory, entries, origin } = findings;
  const { name, record } = app;
  const view = memory.view();
  const master = currentReportOf(memory.nodes(), record.master);
  if (!master) {
    const hasOtherNode = appNodesOf(app.record).some((node) => currentReportOf(memory.nodes(), node));
    return (hasOtherNode ? warningVerdict : failedVerdict)(
      `The master of ${name}, ${record.master}, is unreachable.`,
      'Run `covey status` for the ways to recover.',
    );
  }
  if (view.maintenance.has(name))
    return failedVerdict(
      `${name} is in maintenance mode, so clients get the maintenance page.`,
      `Run \`covey app maintenance off ${name}\`.`,
    );
  if (isHoldingRequests(view, name))
    return warningVerdict(
      `An operation is holding the requests of ${name}.`,
      'Check again when it has finished.',
    );
  if (origin.cause === CADDY_UNREACHABLE)
    return failedVerdict(
      `Caddy is not responding on ${record.master}.`,
      `Run \`covey node doctor ${record.master}\`.`,
    );
  const quarantine = master.quarantines?.find((each) => each.app === name);
  if (quarantine)
    return (origin.state === 'passed' ? warningVerdict : failedVerdict)(
      `The proxy configuration of ${name} is in quarantine, so its latest changes are not live.`,
      `Run \`covey app show ${name}\` to see the error. Then correct it and deploy again.`,
    );
  const broken = entries.find(
    ({ site }) =>
      site?.state === 'open' && (site.response ? isFailureStatus(site.response.status) : !expectsProxyHeader),
  );
  if (broken && origin.state === 'passed')
    return failedVerdict(
      `The site works on ${record.master}, but a request through ${broken.address} fails.`,
      `Run \`covey node doctor --all\`, which tests the proxies and the ports between the nodes.`,
    );
  const isProtected = !isPublicRequest(record.protection ?? [], url.hostname, url.pathname);
  const access = isProtected
    ? ' The site is protected, so clients must sign in or have an admitted address.'
    : '';
  return okVerdict(`The nodes send the requests to ${name} on ${record.master}.${access}`);
}

export function containerVerdict({ url, app, memory, entries, origin }: SiteFindings): StepVerdict {
  const { name, record } = app;
  const nodes = memory.nodes();
  const master = currentReportOf(nodes, record.master);
  const start = `Run \`covey start ${name}\`.`;
  if (isAppStopped(record))
    return failedVerdict(`${name} is stopped, so clients get the maintenance page.`, start);
  if (!master) return skippedVerdict(`The state of the containers on ${record.master} is unknown.`);
  if (isHoldingRequests(memory.view(), name))
    return skippedVerdict('An operation is changing the containers.');
  const isInMaintenance = memory.view().maintenance.has(name);
  const hasFailed = origin.state === 'failed' && origin.cause !== CADDY_UNREACHABLE && !isInMaintenance;
  const stopped = stoppedServicesOf(record);
  const failure = `The request for ${url.href} failed on ${record.master}: ${origin.cause}.`;
  if (hasFailed && stopped.length > 0)
    return failedVerdict(`${failure} These services are stopped: ${stopped.join(', ')}.`, start);
  const containers = appContainersIn(master.containers, name);
  const [problem] = [
    ...serviceProblems(app, nodes),
    ...containerProblems([{ ...master, containers: [...containers] }]),
    ...(hasFailed ? [] : failingSiteProblems(memory, [app], nodes)),
  ];
  if (problem)
    return (origin.state === 'passed' ? warningVerdict : failedVerdict)(problem.message, problem.fix ?? '');
  if (hasFailed && containers.some(({ state, health }) => state === 'running' && health === 'starting'))
    return failedVerdict(`${failure} A container is still starting.`, 'Check again when it is healthy.');
  if (hasFailed)
    return failedVerdict(
      failure,
      `Run \`covey logs ${name}\`. The program must listen on all addresses, on the port that the site leads to.`,
    );
  if (entries.some(isRedirectLoop))
    return failedVerdict(
      `${url.href} redirects to itself.`,
      'Make the app trust the header `X-Forwarded-Proto`, or turn off its own redirect to HTTPS.',
    );
  if (origin.state === 'passed') return okVerdict(`${name} responds to ${url.href}.`);
  return skippedVerdict(`No service of ${name} is down, but no request could be sent to the app.`);
}
