import type { PublishedPort } from '../../../app/definition/host-needs.ts';
import { rulesForHost } from '../../../app/protection.ts';
import { type AppRecord, siteUrls } from '../../../app/record.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';

/**
 * Returns warnings about the ways in which an app with protected sites is still exposed.
 * @param ports the ports that its containers publish on the node, if they are known
 */
export function protectionWarnings(record: AppRecord, ports: readonly PublishedPort[] = []): Problem[] {
  return record.protection?.length ? [...bypassWarnings(record, ports), ...plainHttpWarnings(record)] : [];
}

function bypassWarnings({ haproxy }: AppRecord, ports: readonly PublishedPort[]): Problem[] {
  const reachable = ports.filter(({ address }) => !/^(?:127\.|::1$)/.test(address));
  const bypasses = [
    ...Object.keys(haproxy).map((section) => `the HAPROXY section ${section}`),
    ...reachable.map(({ service, from }) => `port ${from} of the service ${service}`),
  ];
  if (bypasses.length === 0) return [];
  return [
    createWarning('protection-bypassed', {
      message: `The protection of sites does not apply to ${[...new Set(bypasses)].join(', ')}.`,
      fix: 'If a port leads to private content, remove it from the compose file or add `--unpublish PORT` to `covey up`.',
    }),
  ];
}

function plainHttpWarnings(record: AppRecord): Problem[] {
  const hostsOf = (scheme: string) =>
    siteUrls(record).flatMap((url) => new RegExp(`^${scheme}://([^:/]+)`).exec(url)?.[1] ?? []);
  const secure = hostsOf('https');
  return [...new Set(hostsOf('http'))].flatMap((host) => {
    const rules = secure.includes(host) ? [] : rulesForHost(record.protection ?? [], host);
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
