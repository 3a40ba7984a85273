import { createHash } from 'node:crypto';
import { nodeConnectionLines } from './node-connections.ts';
import {
  ABORT_ON_CLOSE_OPTION,
  formatHaproxySection,
  type HaproxyParts,
  type HaproxySection,
  type PortBackend,
  UNLIMITED_MAXCONN,
} from './parts.ts';
import { frontendFor } from './sections.ts';
import type { HaproxySettings } from './settings.ts';

/**
 * Whether an app's held requests, or the connections to its ports, must wait (`closed`) or may
 * continue.
 */
export type HoldGateState = 'closed' | 'open';

/**
 * The interval between connection attempts while nothing listens. It is set as the connect timeout,
 * which HAProxy also uses as its retry delay.
 */
export const HOLD_RETRY_INTERVAL_MS = 200;

/** Returns the number of retries that covers the hold time. */
export const holdRetryCount = ({ seconds }: HaproxySettings['hold']): number =>
  Math.ceil((seconds * 1_000) / HOLD_RETRY_INTERVAL_MS);

/** Extra connections beyond the hold queue, for requests that are being rejected. */
const MAX_REJECTING_CONNECTIONS = 1_000;

const SCHEMES = ['http', 'https'] as const;
type Scheme = (typeof SCHEMES)[number];

/** Returns the app's ID in socket names. It is short because socket paths have a length limit. */
export const holdId = (app: string): string =>
  createHash('sha256').update(app).digest().toString('hex', 0, 6);

/**
 * Returns the socket on which Caddy asks whether a held request may continue.
 * @param id the app's `holdId`
 */
export const holdSocket = (run: string, id: string, scheme: Scheme): string =>
  `${run}/hold-${id}-${scheme}.sock`;

/**
 * Returns the socket to which Caddy forwards requests whose site has changed or moved to another
 * node.
 * @param id the app's `holdId`
 */
export const forwardSocket = (run: string, id: string, scheme: Scheme): string =>
  `${run}/pass-${id}-${scheme}.sock`;

/** Returns the socket that leads to the current configuration of this node's Caddy, once it listens. */
export const localCaddySocket = (run: string, scheme: Scheme): string => `${run}/wait-${scheme}.sock`;

/** How a node handles requests for an app's sites that must not reach its local containers. */
export interface HaproxyHold {
  /** Set if requests are held on this node, or were until a moment ago. */
  readonly waits?: HoldGateState;
  /** The address of the node to which incoming requests are forwarded. */
  readonly passesTo?: string;
}

/** The status that Caddy receives when a held request may continue. */
export const HOLD_RELEASED_STATUS = 204;

/** The status for a request that is not held, because a starting container of the app has sent it. */
export const STARTUP_CALL_STATUS = 205;

/** The headers in which Caddy describes a held request to the peer. */
export const HELD_REQUEST_HEADERS = { client: 'covey-client', upstream: 'covey-upstream' } as const;

/**
 * Renders the sections that hold and forward an app's requests.
 *
 * A held request stays in Caddy, unmodified. Only Caddy's subrequest waits here, until the peer
 * responds that the request may continue (`proxy/cutover/hold-server.ts`). It waits in HAProxy
 * because an old HAProxy process retains its connections across a reload, whereas every Caddy
 * reload would abort the retries.
 *
 * The peer listens on a TCP port. While the peer is down, HAProxy retries at intervals, but on a
 * missing Unix socket it would use up all retries at once. If the peer stops during a subrequest,
 * HAProxy returns 502 and Caddy resends it, so HAProxy does not have to buffer each subrequest.
 *
 * The number of held requests and the hold time are limited. Beyond either limit, Caddy responds
 * with the maintenance page.
 *
 * Forwarded requests go to the other node, or to the current configuration of this node's Caddy.
 * The client's address is preserved, and TLS is passed through.
 */
export function holdSections(
  app: string,
  { passesTo }: HaproxyHold,
  settings: HaproxySettings,
): HaproxyParts['sections'] {
  const { hold, questions, paths, nodeTls } = settings;
  const destination =
    nodeTls?.nodes.find(({ address }) => address === passesTo)?.name ?? `the node of ${app}`;
  const id = holdId(app);
  const make = (kind: HaproxySection['kind'], name: string, lines: readonly string[]): HaproxySection => ({
    kind,
    name,
    text: formatHaproxySection(`${kind} ${name}`, lines),
  });
  return SCHEMES.flatMap((scheme) => {
    const [name, pass] = [`hold-${id}-${scheme}`, `pass-${id}-${scheme}`];
    const bind = `bind unix@${holdSocket(paths.run, id, scheme)} mode 600`;
    const waiting = [
      make('frontend', frontendFor(name), [
        'mode http',
        // With several threads, two requests could both take the last place in the queue.
        `${bind} thread 1`,
        // A rule rejects excess requests instead of `maxconn`. Connections beyond `maxconn` would
        // wait in the kernel's backlog for an unknown time, and a short backlog would reject
        // connections whenever HAProxy briefly gets no CPU time.
        `maxconn ${hold.queue + MAX_REJECTING_CONNECTIONS}`,
        // The backend counts only admitted requests. `fe_conn` would also count the rest of a burst.
        `http-request deny deny_status 503 if { be_conn(${name}) ge ${hold.queue} }`,
        `default_backend ${name}`,
      ]),
      make('backend', name, [
        'mode http',
        ABORT_ON_CLOSE_OPTION,
        `timeout server ${Math.ceil(hold.seconds * 1_000)}ms`,
        `timeout connect ${HOLD_RETRY_INTERVAL_MS}ms`,
        `retries ${holdRetryCount(hold)}`,
        'http-reuse never',
        `server peer ${questions}`,
      ]),
    ];
    const caddy = scheme === 'http' ? paths.caddyHttp : paths.caddyHttps;
    const serverLines =
      passesTo === undefined
        ? [`server caddy unix@${caddy} send-proxy-v2`]
        : nodeConnectionLines(
            { name: destination, address: passesTo },
            { server: 'node', scheme, mode: 'tcp' },
            settings,
          );
    return [
      ...(passesTo === undefined
        ? waiting
        : [
            make('frontend', frontendFor(name), [
              'mode http',
              bind,
              UNLIMITED_MAXCONN,
              `http-request return status ${HOLD_RELEASED_STATUS}`,
            ]),
          ]),
      make('frontend', frontendFor(pass), [
        ...[
          'mode tcp',
          `bind unix@${forwardSocket(paths.run, id, scheme)} mode 600 accept-proxy`,
          UNLIMITED_MAXCONN,
        ],
        `default_backend ${pass}`,
      ]),
      make('backend', pass, ['mode tcp', ...serverLines]),
    ];
  });
}

/** Matches the backend lines that concern its servers. They are copied to the exit backend. */
const SERVER_LINES =
  /^\s*(timeout|default-server|source|balance|hash-type|(no\s+)?option\s+(redispatch|abortonclose))(\s|$)/;

/** How long a connection waits for a new HAProxy process to resolve the container's name. */
const DNS_WAIT = '1s';

/**
 * Delays a connection while its backend has no server, because HAProxy would close it. Only the rule's
 * condition matters. Its action is a no-op instead of `accept`, which would skip the app's own rules.
 */
export const AWAIT_SERVER_LINES = [
  `tcp-request inspect-delay ${DNS_WAIT}`,
  'tcp-request content unset-var(txn.none) if { nbsrv gt 0 } || WAIT_END',
];

/**
 * Renders a backend of an app's own ports during a cutover. While the ports are `closed`, the
 * backend retries a loopback address on which nothing listens. Once they are `open`, an exit
 * frontend listens there and lets the held connections continue.
 *
 * Connections wait like requests (`holdSections`), but in the backend itself, so its rules are
 * applied exactly once. Server options belong to the exit: `send-proxy`, TLS and checks are meant
 * for the container, which still receives the client's address.
 */
export function heldPortSections(
  backend: PortBackend,
  { app, ports, exitKey }: { app: string; ports: HoldGateState; exitKey?: string | undefined },
  { hold, exits }: Pick<HaproxySettings, 'hold' | 'exits'>,
): HaproxySection[] {
  const { name, mode, choice, options, servers } = backend;
  const key = exitKey ?? `${app} ${name}`;
  const digest = createHash('sha256').update(key).digest();
  const exit = `exit-${digest.toString('hex', 0, 6)}-port`;
  const exitAddress = `127.${digest.readUInt8(0)}.${digest.readUInt8(1)}.${1 + (digest.readUInt8(2) % 254)}:${exits.port}`;
  const make = (kind: HaproxySection['kind'], title: string, lines: readonly string[]): HaproxySection => ({
    kind,
    name: title,
    text: formatHaproxySection(`${kind} ${title}`, [`mode ${mode}`, ...lines]),
  });
  const ifQueueFull = `if { be_conn gt ${hold.queue} }`;
  if (ports === 'closed') {
    return [
      make('backend', name, [
        mode === 'http'
          ? `http-request deny deny_status 503 ${ifQueueFull}`
          : `tcp-request content reject ${ifQueueFull}`,
        // The server comes before the app's lines, whose `default-server` is meant for the real
        // server. It has the real server's name, because those lines may refer to it.
        `server ${servers[0]?.split(' ')[1]} ${exitAddress} send-proxy-v2`,
        ...options,
        `timeout connect ${HOLD_RETRY_INTERVAL_MS}ms`,
        `retries ${holdRetryCount(hold)}`,
      ]),
    ];
  }
  return [
    make('backend', name, [...AWAIT_SERVER_LINES, ...choice, ...options, ...servers]),
    make('frontend', frontendFor(exit), [
      // Held connections were already limited in the frontend that accepted them.
      'maxconn 1000000',
      `bind ${exitAddress} accept-proxy`,
      `tcp-request inspect-delay ${DNS_WAIT}`,
      `tcp-request content accept if { nbsrv(${exit}) gt 0 } || WAIT_END`,
      `default_backend ${exit}`,
    ]),
    // The exit uses the backend's mode, because the real server may need another HTTP version than
    // the connection to the exit.
    make('backend', exit, [...choice, ...options.filter((line) => SERVER_LINES.test(line)), ...servers]),
  ];
}
