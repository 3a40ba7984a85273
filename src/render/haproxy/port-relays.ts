// Health checks and some server options, such as the app's own `ssl`, need a connection without a channel's
// options. For a protected port, they connect to a local relay, which passes their bytes through the channel.
import { formatHaproxySection, type HaproxySection, UNLIMITED_MAXCONN } from './parts.ts';
import { type AppPorts, isProtectedPort } from './port-scope.ts';
import { frontendFor, type HaproxyBackend, serverOptionWords } from './sections.ts';
import type { HaproxySettings } from './settings.ts';

interface RelayedApp extends AppPorts {
  readonly master: string;
  readonly ip: string;
}

const relayName = (port: number | undefined): string => `relay-port-${port}`;

const relayAddress = (port: number | undefined, { paths }: HaproxySettings): string =>
  `unix@${paths.run}/${relayName(port)}.sock`;

/** Returns the options for the checks that the relay cannot serve. Such checks connect to the master. */
function directCheckOptions(app: RelayedApp, backend: HaproxyBackend, { ports }: HaproxySettings): string[] {
  const words = serverOptionWords(backend);
  if (!words.includes('check')) return [];
  const { options = [], peer_port: peerPort } = backend;
  const ownPort = words.includes('port') ? [] : [`port ${peerPort}`];
  if (words.includes('addr')) return ownPort;
  const connects = options.filter((line) => /^\s*(?:tcp|http)-check\s+connect\s/.test(line));
  const named = [...[...words, ...connects].join(' ').matchAll(/(?:^|\s)port\s+(\d+)/g)];
  if (named.some(([, port]) => !isProtectedPort(app, Number(port)))) return [`addr ${app.ip}`, ...ownPort];
  const exchangesData =
    words.some((word) => /^(?:check-)?ssl$/.test(word)) ||
    options.some((line) => /^\s*option\s+\S*(?:chk|check)(?:\s|$)/.test(line));
  // The relay accepts every connection, even while the master is down.
  return exchangesData ? [] : [`addr ${app.ip}`, `port ${ports.peerHttps}`];
}

/** Returns a backend's server line with the relay in place of the master's `peer_port`. */
export function relayedServerLine(
  app: RelayedApp,
  backend: HaproxyBackend,
  settings: HaproxySettings,
): string {
  const words = serverOptionWords(backend);
  return [
    `server ${app.master} ${relayAddress(backend.peer_port, settings)}`,
    ...(backend.server_option ? [backend.server_option.trim()] : []),
    ...directCheckOptions(app, backend, settings),
    ...(words.includes('agent-check') && !words.includes('agent-addr') ? [`agent-addr ${app.ip}`] : []),
  ].join(' ');
}

/**
 * Renders the relay for a `peer_port`.
 * @param server the address and options of the port's channel on the master
 */
export function portRelaySections(
  { master, ip }: RelayedApp,
  port: number,
  server: string,
  settings: HaproxySettings,
): HaproxySection[] {
  const section = (kind: HaproxySection['kind'], name: string, lines: readonly string[]): HaproxySection => ({
    kind,
    name,
    text: formatHaproxySection(`${kind} ${name}`, ['mode tcp', ...lines]),
  });
  const name = relayName(port);
  return [
    section('frontend', frontendFor(name), [
      UNLIMITED_MAXCONN,
      `bind ${relayAddress(port, settings)} mode 600`,
      // HAProxy ignores the fields of a PROXY header that has no IP addresses.
      `tcp-request connection set-src ipv4(${ip})`,
      `tcp-request connection set-dst ipv4(${ip})`,
      `default_backend ${name}`,
    ]),
    section('backend', name, [`server ${master} ${server}`]),
  ];
}
