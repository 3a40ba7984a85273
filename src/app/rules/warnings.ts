import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { accessOf } from '../entrances/access.ts';
import type { Entrance } from '../entrances/entrance.ts';
import { entrancesAt, listEntrances } from '../entrances/list.ts';
import { methodOfRule, rulesForHost } from '../protection.ts';
import { type AppRecord, siteUrls } from '../record.ts';

/** Returns warnings about what an app's rules do not achieve. */
export const protectionWarnings = (record: AppRecord): Problem[] => [
  ...otherEntranceWarnings(record),
  ...otherHostWarnings(record),
  ...plainHttpWarnings(record),
];

/** A new rule closes nothing that is already open beside it, because clients may depend on that. */
function otherEntranceWarnings(record: AppRecord): Problem[] {
  const entrances = listEntrances(accessOf(record));
  const guarded = entrances.flatMap(({ site, conditions, service }) =>
    site && conditions.length > 0 ? service : [],
  );
  const open = entrances.filter(
    ({ site, clients, conditions, service }) =>
      !site && ['anyone', 'apps'].includes(clients) && conditions.length === 0 && guarded.includes(service),
  );
  if (open.length === 0) return [];
  const names = open.map(({ route, name }) => (route?.published ? `port ${name}` : name));
  return [
    createWarning('protection-bypassed', {
      message: `The protected services also have these entrances, which were already open: ${[...new Set(names)].join(', ')}.`,
      fix: 'If a port leads to private content, run `covey domain protect APP PORT --from ADDRESS`, remove the port from the compose file, or add `--unpublish PORT` to `covey up`.',
    }),
  ];
}

/** Finds the paths that are restricted on one host, and public on another host of the same service. */
function otherHostWarnings(record: AppRecord): Problem[] {
  const entrances = listEntrances(accessOf(record));
  const restricted = entrances.filter(({ kind, conditions }) => kind === 'path' && conditions.length > 0);
  return [...Map.groupBy(restricted, ({ site }) => site?.path ?? '')].flatMap(([path, rows]) => {
    const isOpen = ({ service, conditions }: Entrance) =>
      conditions.length === 0 && rows.some((row) => row.service === service);
    const hosts = [...new Set(entrances.flatMap(({ site }) => site?.host ?? []))];
    const open = hosts.filter((host) => entrancesAt(entrances, host, path).some(isOpen));
    if (open.length === 0) return [];
    return createWarning('protection-bypassed', {
      subject: path,
      message: `The path ${path} of the same service is public on ${open.join(', ')}.`,
      fix: `To cover all hosts, protect the site \`'*${path}'\` instead.`,
    });
  });
}

function plainHttpWarnings(record: AppRecord): Problem[] {
  const hostsOf = (scheme: string) =>
    siteUrls(record).flatMap((url) => new RegExp(`^${scheme}://([^:/]+)`).exec(url)?.[1] ?? []);
  const secure = hostsOf('https');
  return [...new Set(hostsOf('http'))].flatMap((host) => {
    const withCredentials = (record.protection ?? []).filter(
      (rule) =>
        methodOfRule(rule) === 'sign-in' || (methodOfRule(rule) === 'password' && !rule.requires_both),
    );
    const rules = secure.includes(host) ? [] : rulesForHost(withCredentials, host);
    if (rules.length === 0) return [];
    const effect = rules.some((rule) => rule.password_hash === undefined)
      ? "covey's sign-in rejects every request"
      : 'its password is not accepted';
    return createWarning('protection-without-tls', {
      subject: host,
      message: `The protected site ${host} has no HTTPS address, so ${effect}.`,
      fix: 'Add an https:// address to CADDYFILE, unless a trusted load balancer terminates TLS.',
    });
  });
}
