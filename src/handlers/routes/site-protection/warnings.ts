import type { PublishedPort } from '../../../app/definition/host-needs.ts';
import { upstreamsOf } from '../../../app/entrances/upstreams.ts';
import { isAddressOnly, rulesForHost } from '../../../app/protection.ts';
import { type AppRecord, siteUrls } from '../../../app/record.ts';
import { proxiedPortsIn } from '../../../app/settings/routes/ports.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { isLoopbackPort, portRuleWarnings, unprotectedEntriesOf } from './port-rules.ts';

/**
 * Returns warnings about the ways in which an app with protected sites or ports is still exposed.
 * @param ports the ports that its containers publish on the node, if they are known
 */
export function protectionWarnings(record: AppRecord, ports: readonly PublishedPort[] = []): Problem[] {
  if (!record.protection?.length) return portRuleWarnings(record);
  const hostSites = hostSitesOf(record);
  const published = ports.filter(
    ({ service, from }) => !hostSites.some((site) => site.service === service && site.port === from),
  );
  return [
    ...bypassWarnings(record, published),
    ...portRuleWarnings(record),
    ...hostSites.map(hostSiteWarning),
    ...plainHttpWarnings(record),
  ];
}

/** A port of a service on the host network that a domain leads to. */
interface HostSite {
  service: string;
  port: number;
}

const hostSitesOf = (record: AppRecord): HostSite[] =>
  Object.keys(record.ct).flatMap((service) =>
    upstreamsOf(record, [service]).flatMap(({ port, onHost }) => (onHost ? [{ service, port }] : [])),
  );

function hostSiteWarning({ service, port }: HostSite): Problem {
  return createWarning('protection-bypassed', {
    subject: `${service}:${port}`,
    message: `The protection of sites does not apply to port ${port} of the service ${service}, which uses the node's network.`,
    fix: 'To close the port, run `covey cluster firewall --apply`, or remove `network_mode: host`.',
  });
}

/** Names a generated entry by its port, because the user has not written a section for it. */
function entryText(section: string): string {
  const [port] = proxiedPortsIn([section]);
  return port === undefined ? `the HAPROXY section ${section}` : `port ${port}`;
}

function bypassWarnings(record: AppRecord, ports: readonly PublishedPort[]): Problem[] {
  const reachable = ports.filter((port) => !isLoopbackPort(port));
  const bypasses = [
    ...unprotectedEntriesOf(record).map(entryText),
    ...reachable.map(({ service, from }) => `port ${from} of the service ${service}`),
  ];
  if (bypasses.length === 0) return [];
  return [
    createWarning('protection-bypassed', {
      message: `The protection of sites does not apply to ${[...new Set(bypasses)].join(', ')}.`,
      fix: 'If a port leads to private content, run `covey domain protect APP PORT --from ADDRESS`, remove the port from the compose file, or add `--unpublish PORT` to `covey up`.',
    }),
  ];
}

function plainHttpWarnings(record: AppRecord): Problem[] {
  const hostsOf = (scheme: string) =>
    siteUrls(record).flatMap((url) => new RegExp(`^${scheme}://([^:/]+)`).exec(url)?.[1] ?? []);
  const secure = hostsOf('https');
  return [...new Set(hostsOf('http'))].flatMap((host) => {
    const withCredentials = (record.protection ?? []).filter((rule) => !isAddressOnly(rule));
    const rules = secure.includes(host) ? [] : rulesForHost(withCredentials, host);
    if (rules.length === 0) return [];
    const effect = rules.some((rule) => rule.password_hash === undefined)
      ? "covey's sign-in rejects every request"
      : 'its password is sent unencrypted';
    return createWarning('protection-without-tls', {
      subject: host,
      message: `The protected site ${host} has no HTTPS address, so ${effect}.`,
      fix: 'Add an https:// address to CADDYFILE, unless a trusted load balancer terminates TLS.',
    });
  });
}
