/** Consul's port for gRPC over TLS. It listens on 127.0.0.1 only. */
export const CONSUL_GRPC_PORT = 8503;

/** Ports of a node as it is installed, which no app may listen on, with whose they are. */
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

/** Where visitors come. */
const OPEN = [80, 443];

/** Consul's API by TLS and by gRPC, which it opens by its version and its settings. */
const FURTHER = [8501, 8502];

const doors: readonly (readonly [port: number, owner: string])[] = [
  ...[...nodePorts].filter(([port]) => !OPEN.includes(port)),
  ...FURTHER.map((port) => [port, 'Consul'] as const),
];

/**
 * Whose port it is, or one of those up to `last`, if whoever reaches it is believed because he is
 * on a node: neither a proxy nor a check of Consul may be led there for an app.
 */
export function doorOf(port: number, last = port): string | undefined {
  return doors.find(([door]) => door >= port && door <= last)?.[1];
}

const HTTP = /^http(s?):\/\/(?:[^\s/?#@\\]*@)?(?:\[[^\]\s]+\]|[^\s/?#@\\:[\]]+)(?::(\d*))?(?:[/?#]|$)/i;
const ADDRESS = /^(?:\[[^\]\s]+\]|[^\s/@:[\]]+):(\d+)(?:\/.*)?$/;

/** The port of a URL of HTTP, or of `host:port`; undefined for what Go could read otherwise. */
function portAsked(target: string): number | undefined {
  const url = HTTP.exec(target);
  if (url) return Number(url[2] || (url[1] ? 443 : 80));
  const port = ADDRESS.exec(target)?.[1];
  return port === undefined ? undefined : Number(port);
}

/**
 * Why Consul's agent, which is on the node, may not ask there for an app; undefined: it may. It
 * goes by the port alone, since any name, and any way to write an address, may lead to the node.
 */
export function faultOfAsked(target: string): string | undefined {
  const port = portAsked(target);
  if (port === undefined) return 'the address must be http://HOST/…, https://HOST/… or HOST:PORT';
  const owner = doorOf(port);
  return owner === undefined
    ? undefined
    : `port ${port} is reserved on the node for ${owner}, so the app must use another port`;
}
