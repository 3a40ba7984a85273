import type { ProjectModel } from '../../app/compose/model.ts';
import type { PreviewNotes } from './model.ts';

/** A server that a setting names. */
interface Endpoint {
  /** The variable or key that holds it. */
  setting: string;
  host: string;
  port: number | undefined;
  /** Set for `http://` and `https://` URLs without a port. HAProxy routes those by host name. */
  isSite: boolean;
}

const HOST = String.raw`\[[\da-f:.]+\]|[a-z\d_][\w.-]*`;
const IN_URL = new RegExp(String.raw`\b([a-z][a-z\d+.-]{0,30})://(?:[^\s/@]*@)?(${HOST})(?::(\d+))?`, 'gi');
const WITH_PORT = new RegExp(String.raw`(?<![\w./-])(${HOST}):(\d{2,5})(?![\w@.:-])`, 'gi');
/** `host=db` in a connection string, and `--host db` or `-h db` on a command line. */
const AS_OPTION = new RegExp(
  String.raw`(?:\b(?:host|hostaddr|server)=|(?:^|\s)(?:--host|-h)\s+)(${HOST})`,
  'gi',
);
const PORT_OPTION = /(?:\bport=|(?:^|\s)(?:--port|-p)\s+)(\d+)/i;
const HOST_VARIABLE = /(?:HOST|HOSTNAME|SERVER|ADDR|ADDRESS|IP)$/i;

const LOOPBACK = /^(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\]|\d+)$/;
/** Names and default bridge gateways by which a container reaches its own node. */
const DOCKER_HOST = /^((host|gateway)\.docker\.internal|172\.(1[7-9]|2\d|3[01])\.0\.1)$/;

const toPort = (text: string | null | undefined) => (text && /^\d+$/.test(text) ? Number(text) : undefined);

function endpointsInText(setting: string, text: string): Endpoint[] {
  const portOption = PORT_OPTION.exec(text)?.[1];
  const found = (host: string, port: string | undefined, scheme = ''): Endpoint => ({
    setting,
    host: host.toLowerCase(),
    port: toPort(port),
    isSite: /^(https?|wss?)$/i.test(scheme) && port === undefined,
  });
  return [
    ...[...text.matchAll(IN_URL)].map(([, scheme, host = '', port]) => found(host, port, scheme)),
    ...[...text.matchAll(WITH_PORT)].map(([, host = '', port]) => found(host, port)),
    ...[...text.matchAll(AS_OPTION)].map(([, host = '']) => found(host, portOption)),
  ];
}

function endpointsOf(
  service: ProjectModel['services'][string],
  isNode: (host: string) => boolean,
): Endpoint[] {
  // Covey reads these two itself. The container does not connect to what they name.
  const { CADDYFILE: _, CONSUL_CHECK_URLS: __, ...environment } = service.environment ?? {};
  const inVariables = Object.entries(environment).flatMap(([name, value]): Endpoint[] => {
    if (!value) return [];
    // Lists of trusted clients name the node too, but nothing connects to them.
    const isHost = HOST_VARIABLE.test(name) || (isNode(value) && !/PROX|ALLOW|TRUST/i.test(name));
    if (!isHost || !/^[\w.-]+$/.test(value)) return endpointsInText(name, value);
    const port = toPort(environment[`${name.replace(HOST_VARIABLE, '')}PORT`]);
    return [{ setting: name, host: value.toLowerCase(), port, isSite: false }];
  });
  const inCommands = ['command', 'entrypoint', 'healthcheck', 'post_start', 'pre_stop'].flatMap((key) =>
    endpointsInText(key, stringsIn(service[key]).join(' ')),
  );
  return [...inVariables, ...inCommands];
}

function stringsIn(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  return value && typeof value === 'object' ? Object.values(value).flatMap(stringsIn) : [];
}

/**
 * Finds variables and commands that point at a port of a node. Networks cannot isolate those,
 * because every container reaches the nodes. Returns one sentence each, without the value, which
 * may contain a password.
 * @param nodes addresses of the cluster's nodes
 */
export function liveEndpoints(
  model: ProjectModel,
  { domains, names, ports }: Pick<PreviewNotes, 'domains' | 'names' | 'ports'>,
  nodes: readonly string[],
): string[] {
  const services = Object.entries(model.services);
  const ownNames = services.flatMap(([name, { hostname, networks, links }]) => [
    name,
    hostname ?? name,
    ...Object.values(networks ?? {}).flatMap((network) => network?.aliases ?? []),
    ...(links ?? []).flatMap((link) => link.split(':')),
  ]);
  const own = new Set([...ownNames, ...Object.keys(names)].map((name) => name.toLowerCase()));
  const isNode = (host: string) => nodes.includes(host) || DOCKER_HOST.test(host);
  const problem = (service: string, { host, port, isSite }: Endpoint): string | undefined => {
    if (own.has(host) || LOOPBACK.test(host)) return undefined;
    if (port !== undefined && ports.some(({ from, to }) => from <= port && port <= to))
      return `port ${port} of ${host}, and the live app publishes that port`;
    if (isNode(host)) return `the node at ${host}`;
    if (isSite || !domains.includes(host)) return undefined;
    // The preview's domain resolves to the nodes, where only ports 80 and 443 lead to the preview.
    const isLive =
      port === undefined ? ports.some((each) => each.service !== service) : ![80, 443].includes(port);
    return isLive ? `${host}, whose ports other than 80 and 443 belong to live apps` : undefined;
  };
  const configs = Object.entries(model.configs ?? {}).map(([name, config]) => ({
    path: `configs.${name}`,
    service: '',
    endpoints: endpointsInText('content', config?.content ?? ''),
  }));
  const sources = services.map(([name, service]) => ({
    path: `services.${name}`,
    service: name,
    endpoints: endpointsOf(service, isNode),
  }));
  const found = [...sources, ...configs].flatMap(({ path, service, endpoints }) =>
    endpoints.flatMap((endpoint) => {
      const target = problem(service, endpoint);
      return target ? [`${path}: ${endpoint.setting} points at ${target}`] : [];
    }),
  );
  return [...new Set(found)];
}
