/** Consul's port for gRPC over TLS. It listens on 127.0.0.1 only. */
export const CONSUL_GRPC_PORT = 8503;

/**
 * The ports that a default node installation uses, with their owners. No app may listen on them.
 */
export const nodePorts: ReadonlyMap<number, string> = new Map([
  [80, 'http-in'],
  [443, 'https-in'],
  [1080, 'http-in, from other nodes'],
  [1443, 'https-in, behind the PROXY protocol'],
  [7700, 'covey'],
  [7702, 'covey (metrics)'],
  [7753, 'covey (container DNS)'],
  [7755, 'covey (held requests)'],
  [7756, 'covey (held connections)'],
  [8300, 'Consul'],
  [8301, 'Consul'],
  [8302, 'Consul'],
  [8500, 'Consul'],
  [CONSUL_GRPC_PORT, 'Consul'],
  [8600, 'Consul'],
]);

/** The ports that clients connect to. */
export const PUBLIC_PORTS = [80, 443];

/** Consul's HTTPS and gRPC API ports, which it opens depending on its version and settings. */
const OPTIONAL_CONSUL_PORTS = [8501, 8502];

const reservedPorts: readonly (readonly [port: number, owner: string])[] = [
  ...[...nodePorts].filter(([port]) => !PUBLIC_PORTS.includes(port)),
  ...OPTIONAL_CONSUL_PORTS.map((port) => [port, 'Consul'] as const),
];

/**
 * Returns the owner of a reserved port in the range from `port` to `last`, or undefined if there is
 * none. Services on these ports trust any connection that comes from a node, so an app must not
 * point a proxy or a Consul check at them.
 */
export function reservedPortOwner(port: number, last = port): string | undefined {
  return reservedPorts.find(([reserved]) => reserved >= port && reserved <= last)?.[1];
}

const HTTP_URL = /^http(s?):\/\/(?:[^\s/?#@\\]*@)?(?:\[[^\]\s]+\]|[^\s/?#@\\:[\]]+)(?::(\d*))?(?:[/?#]|$)/i;
const HOST_AND_PORT = /^(?:\[[^\]\s]+\]|[^\s/@:[\]]+):(\d+)(?:\/.*)?$/;

/**
 * Returns the port of an HTTP URL or of `host:port`, or undefined if Go could parse it differently.
 */
function portOfTarget(target: string): number | undefined {
  const url = HTTP_URL.exec(target);
  if (url) return Number(url[2] || (url[1] ? 443 : 80));
  const port = HOST_AND_PORT.exec(target)?.[1];
  return port === undefined ? undefined : Number(port);
}

/**
 * Returns why the node's Consul agent may not run an app's check against `target`, or undefined if
 * it may. Only the port is checked, because any host name or form of address may lead to the node.
 */
export function checkTargetProblem(target: string): string | undefined {
  const port = portOfTarget(target);
  if (port === undefined) return 'the address must be http://HOST/…, https://HOST/… or HOST:PORT';
  const owner = reservedPortOwner(port);
  return owner === undefined
    ? undefined
    : `port ${port} is reserved on the node for ${owner}, so the app must use another port`;
}

/**
 * The default range of the apps' proxy networks. Many programs trust 172.16.0.0/12 as their proxy. This part
 * of it is outside Docker's default pools, and above the subnets that private networks usually have.
 */
export const DEFAULT_PROXY_RANGE = '172.16.128.0/17';
