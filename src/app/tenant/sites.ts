import { siteAddresses } from '../../render/caddyfile/address.ts';
import { readCaddyfile } from '../../render/caddyfile/app.ts';
import { ForbiddenTargetError } from '../../render/caddyfile/target-checks.ts';
import { validateCaddyfile } from '../../render/caddyfile/validate.ts';
import { parseHaproxy } from '../../render/haproxy/definition.ts';
import { parseBindPorts } from '../../render/haproxy/line.ts';
import { frontendBinds, isBuiltInFrontend } from '../../render/haproxy/sections.ts';
import type { ProjectModel } from '../compose/model.ts';
import { parseCheckUrls } from '../definition/checks.ts';
import { generatedRoutesOf, ROUTES_KEY, writtenRoutesOf } from '../definition/service-routes.ts';
import { withOwnContainers } from '../replace-upstreams.ts';
import { isHostAllowed, isPortAllowed, portRangeHint } from './hosts.ts';
import { ignoreInvalid, type PolicyFault, type PolicyScope } from './rule.ts';

type SiteFault = Omit<PolicyFault, 'path'>;

function hostFaults(hosts: readonly string[], { limits }: PolicyScope): SiteFault[] {
  const hint =
    limits.domains.length === 0
      ? 'Ask a cluster admin for a domain.'
      : `Use one of your domains: ${limits.domains.join(', ')}.`;
  return [...new Set(hosts)]
    .filter((host) => !isHostAllowed(host, limits.domains))
    .map((host) => ({ what: `${host} is not an allowed domain`, instead: hint, needle: host }));
}

function portFaults(source: string, { limits: { ports } }: PolicyScope): SiteFault[] {
  return Object.entries(parseHaproxy(source)).flatMap(([key, { frontend, backends }]) => {
    if (isBuiltInFrontend(key)) {
      const what = `${key} is the frontend that all sites share`;
      return [{ what, instead: 'Use `CADDYFILE` instead.', needle: key }];
    }
    const bound = frontendBinds(frontend ?? {}).flatMap((bind) => {
      const ranges = parseBindPorts(bind);
      return typeof ranges === 'string' ? [] : ranges;
    });
    const peers = backends.flatMap(({ peer_port: port }) =>
      port === undefined ? [] : [[port, port] as const],
    );
    return [...bound, ...peers]
      .filter(([from, to]) => !isPortAllowed(from, to, ports))
      .map(([from, to]) => ({
        what: `you are not allowed to use node port ${from === to ? from : `${from}-${to}`}`,
        instead: portRangeHint(ports),
        needle: `${from}`,
      }));
  });
}

/**
 * The allowed HAProxy lines. HAProxy can reach all containers, but none of these lines makes it
 * contact anything except the service's own container.
 */
const ALLOWED_LINES = [
  /^(?:no )?option (?:tcplog|httplog|tcpka|clitcpka|srvtcpka|dontlognull|redispatch|nolinger|forwardfor|abortonclose)$/,
  /^(?:maxconn|retries|timeout [a-z-]+) \w+$/,
  /^balance (?:roundrobin|leastconn|source|first)$/,
  /^acl [\w.-]+ src(?: [\d.:a-f/]+)+$/i,
  /^tcp-request (?:connection|content) (?:accept|reject)(?: (?:if|unless) [\w.! -]+)?$/,
  /^tcp-request inspect-delay \w+$/,
];
const ALLOWED_BIND = /^[\w.:*[\]-]+(?: accept-proxy)?$/;
const ALLOWED_SERVER_OPTIONS =
  /^(?:check|backup|send-proxy(?:-v2)?|(?:inter|rise|fall|maxconn|weight) \w+| )*$/;

function lineFaults(source: string): SiteFault[] {
  const words = (text: string) => text.trim().replace(/\s+/g, ' ');
  const forbidden = Object.values(parseHaproxy(source)).flatMap(({ frontend, backends }) => [
    ...(frontend?.bind ?? []).filter((text) => !ALLOWED_BIND.test(words(text))),
    ...[...(frontend?.options ?? []), ...backends.flatMap(({ options }) => options ?? [])].filter(
      (text) => !ALLOWED_LINES.some((line) => line.test(words(text))),
    ),
    ...backends.flatMap(({ server_option: text = '' }) =>
      ALLOWED_SERVER_OPTIONS.test(words(text)) ? [] : [text],
    ),
  ]);
  return forbidden.map((text) => ({
    what: `the line "${text}" is not allowed for tenants`,
    instead:
      'Use only timeouts, limits, `balance`, health checks and rules on the client address (`acl … src`).',
    needle: text,
  }));
}

/**
 * Caddy is on the networks of all apps and of the node. For a tenant, it may contact only the
 * tenant's own containers and may read no files. An external host could resolve to this node, and
 * other apps may use the same service names, so service names are replaced by container names
 * before the check. Faults that apply to every app are reported elsewhere.
 */
function reachFaults(text: string, { project, upstreamServices }: PolicyScope): SiteFault[] {
  const containers = upstreamServices.map((name) => [name, `${project}-${name}-1`] as const);
  const file = readCaddyfile(withOwnContainers(text, Object.fromEntries(containers)));
  const own = new Set(containers.map(([, container]) => container.toLowerCase()));
  const isOwn = (host: string) => host === '$container' || own.has(host.replace(/\d+$/, '1'));
  const generalFaults = new Set(validateCaddyfile(file, []).map(({ message }) => message));
  const faults = validateCaddyfile(file, [], isOwn).filter(({ message }) => !generalFaults.has(message));
  return faults.map((fault) => {
    const instead = fault.hint ?? '';
    return fault instanceof ForbiddenTargetError
      ? { what: `${fault.target} ${fault.why}`, instead, needle: fault.target }
      : { what: fault.message, instead };
  });
}

const VARIABLES: Readonly<Record<string, (value: string, scope: PolicyScope) => SiteFault[]>> = {
  // A file that parses but cannot be checked is an error.
  CADDYFILE: (value, scope) =>
    ignoreInvalid(() => [readCaddyfile(value)]).flatMap((file) => [
      ...hostFaults(
        siteAddresses(file).map(({ host }) => host),
        scope,
      ),
      ...reachFaults(value, scope),
    ]),
  HAPROXY: (value, scope) => ignoreInvalid(() => [...portFaults(value, scope), ...lineFaults(value)]),
  // The Consul agent requests these URLs from the node, which has more network access than the app.
  CONSUL_CHECK_URLS: (value, scope) => {
    const urls = ignoreInvalid(() => parseCheckUrls(value, { isOld: true }));
    return hostFaults(
      urls.map((url) => new URL(url).hostname),
      scope,
    );
  },
};

/** Checks the domains and ports that the services request through their variables and settings. */
export function routeFaults(config: ProjectModel, scope: PolicyScope): PolicyFault[] {
  // Without settings, the compose file itself has this key, which is a violation of its own.
  const model = scope.isAdapted ? config : { ...config, [ROUTES_KEY]: undefined };
  return Object.entries(model.services).flatMap(([service, { environment }]) => {
    const written = {
      CADDYFILE: writtenRoutesOf(model, service, 'CADDYFILE'),
      HAPROXY: writtenRoutesOf(model, service, 'HAPROXY'),
      CONSUL_CHECK_URLS: environment?.CONSUL_CHECK_URLS,
    };
    const inVariables = Object.entries(written).flatMap(([name, text]) =>
      faultsIn(name, text, scope).map((fault) => ({
        ...fault,
        path: ['services', service, 'environment', name],
      })),
    );
    const { CADDYFILE: sites, HAPROXY: ports } = generatedRoutesOf(model)[service] ?? {};
    // A generated entry has the same port in `bind` and in `peer_port`.
    const portViolations = [
      ...new Map(faultsIn('HAPROXY', ports, scope).map((fault) => [fault.what, fault])).values(),
    ];
    return [
      ...inVariables,
      ...faultsIn('CADDYFILE', sites, scope).map((fault) => ({ ...fault, path: ['services', service] })),
      ...portViolations.map((fault) => ({
        ...fault,
        path: ['services', service, 'ports'],
        instead: `${fault.instead} To close the port, add \`--unpublish ${fault.needle}\`.`,
      })),
    ];
  });
}

const faultsIn = (variable: string, text: string | null | undefined, scope: PolicyScope): SiteFault[] =>
  text?.trim() ? (VARIABLES[variable]?.(text, scope) ?? []) : [];
