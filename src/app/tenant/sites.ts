import { siteAddresses } from '../../render/caddyfile/address.ts';
import { readCaddyfile } from '../../render/caddyfile/app.ts';
import { judge } from '../../render/caddyfile/judge.ts';
import { parseHaproxy } from '../../render/haproxy/definition.ts';
import { readBind } from '../../render/haproxy/line.ts';
import { bindsOf, isBuiltIn } from '../../render/haproxy/sections.ts';
import { parseCheckUrls } from '../definition/checks.ts';
import { withOwnContainers } from '../stand-ins.ts';
import { isHostAllowed, isPortAllowed, portsText } from './hosts.ts';
import { type About, type Fault, ifReadable, type Rule } from './rule.ts';

type Found = Omit<Fault, 'path'>;

function hostFaults(hosts: readonly string[], { limits }: About): Found[] {
  const yours =
    limits.domains.length === 0
      ? 'Ask a cluster admin for a domain.'
      : `Use one of your domains: ${limits.domains.join(', ')}.`;
  return [...new Set(hosts)]
    .filter((host) => !isHostAllowed(host, limits.domains))
    .map((host) => ({ what: `${host} is not an allowed domain`, instead: yours, needle: host }));
}

function portFaults(source: string, { limits: { ports } }: About): Found[] {
  return Object.entries(parseHaproxy(source)).flatMap(([key, { frontend, backends }]) => {
    if (isBuiltIn(key)) {
      const what = `${key} is the frontend that all sites share`;
      return [{ what, instead: 'Use `CADDYFILE` instead.', needle: key }];
    }
    const bound = bindsOf(frontend ?? {}).flatMap((bind) => {
      const ranges = readBind(bind);
      return typeof ranges === 'string' ? [] : ranges;
    });
    const peers = backends.flatMap(({ peer_port: port }) =>
      port === undefined ? [] : [[port, port] as const],
    );
    return [...bound, ...peers]
      .filter(([from, to]) => !isPortAllowed(from, to, ports))
      .map(([from, to]) => ({
        what: `you are not allowed to use node port ${from === to ? from : `${from}-${to}`}`,
        instead: portsText(ports),
        needle: `${from}`,
      }));
  });
}

/** Lines by which HAProxy, which reaches all containers, asks none but that of the service. */
const OWN_LINES = [
  /^(?:no )?option (?:tcplog|httplog|tcpka|clitcpka|srvtcpka|dontlognull|redispatch|nolinger|forwardfor|abortonclose)$/,
  /^(?:maxconn|retries|timeout [a-z-]+) \w+$/,
  /^balance (?:roundrobin|leastconn|source|first)$/,
  /^acl [\w.-]+ src(?: [\d.:a-f/]+)+$/i,
  /^tcp-request (?:connection|content) (?:accept|reject)(?: (?:if|unless) [\w.! -]+)?$/,
  /^tcp-request inspect-delay \w+$/,
];
const OWN_BIND = /^[\w.:*[\]-]+(?: accept-proxy)?$/;
const OWN_SERVER = /^(?:check|backup|send-proxy(?:-v2)?|(?:inter|rise|fall|maxconn|weight) \w+| )*$/;

function lineFaults(source: string): Found[] {
  const words = (text: string) => text.trim().replace(/\s+/g, ' ');
  const odd = Object.values(parseHaproxy(source)).flatMap(({ frontend, backends }) => [
    ...(frontend?.bind ?? []).filter((text) => !OWN_BIND.test(words(text))),
    ...[...(frontend?.options ?? []), ...backends.flatMap(({ options }) => options ?? [])].filter(
      (text) => !OWN_LINES.some((line) => line.test(words(text))),
    ),
    ...backends.flatMap(({ server_option: text = '' }) => (OWN_SERVER.test(words(text)) ? [] : [text])),
  ]);
  return odd.map((text) => ({
    what: `the line "${text}" is not allowed for tenants`,
    instead:
      'Use only timeouts, limits, `balance`, health checks and rules on the client address (`acl … src`).',
    needle: text,
  }));
}

/**
 * Caddy is on the networks of all apps, and in that of the node: it asks nobody for a tenant but
 * the tenant's own containers, and reads no file for him. A host elsewhere may lead back here by
 * its address, and a service's name may be that of others' too: so it is judged with the names of
 * containers in their places. What nobody may have is told to everybody.
 */
function reachFaults(text: string, { project, answering }: About): Found[] {
  const containers = answering.map((name) => [name, `${project}-${name}-1`] as const);
  const file = readCaddyfile(withOwnContainers(text, Object.fromEntries(containers)));
  const own = new Set(containers.map(([, container]) => container.toLowerCase()));
  const isOwn = (host: string) => host === '$container' || own.has(host.replace(/\d+$/, '1'));
  const forAll = new Set(judge(file, []).map(({ message }) => message));
  const faults = judge(file, [], isOwn).filter(({ message }) => !forAll.has(message));
  return faults.map(({ message, hint = '' }) => {
    const [, needle, why = ''] = /^CADDYFILE line \d+, column \d+: "(.*?)" (.*)$/s.exec(message) ?? [];
    return needle === undefined
      ? { what: message, instead: hint }
      : { what: `${needle} ${why}`, instead: hint, needle };
  });
}

const VARIABLES: Readonly<Record<string, (value: string, about: About) => Found[]>> = {
  // What can be read and not be judged is an error.
  CADDYFILE: (value, about) =>
    ifReadable(() => [readCaddyfile(value)]).flatMap((file) => [
      ...hostFaults(
        siteAddresses(file).map(({ host }) => host),
        about,
      ),
      ...reachFaults(value, about),
    ]),
  HAPROXY: (value, about) => ifReadable(() => [...portFaults(value, about), ...lineFaults(value)]),
  // Consul's agent asks them from the node, which reaches more than the app does.
  CONSUL_CHECK_URLS: (value, about) => {
    const urls = ifReadable(() => parseCheckUrls(value, { isOld: true }));
    return hostFaults(
      urls.map((url) => new URL(url).hostname),
      about,
    );
  },
};

/** Which domains and ports a service's variables ask covey for. */
export const environment: Rule = (value, path, about) =>
  Object.entries(VARIABLES).flatMap(([name, faultsOf]) => {
    const said = (value as Record<string, unknown> | null)?.[name];
    if (typeof said !== 'string' || said.trim() === '') return [];
    return faultsOf(said, about).map((fault) => ({ ...fault, path: [...path, name] }));
  });
