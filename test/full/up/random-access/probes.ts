// Tries every way into the containers of a sequence, as every client.
import { must } from '../../../e2e/support.ts';
import type { Client, Clients } from './clients.ts';
import { CONTAINER_PORTS, SEQUENCE_LABEL } from './project.ts';

export const PATHS = ['/', '/admin', '/admin/users'] as const;

/** A node accepts or rejects a connection. Between two Docker networks, packets are dropped. */
const CONNECT_TIMEOUT_MS = { node: 10_000, container: 700 };

export interface Probe {
  client: Client['kind'];
  /** `http` is a site's host on port 80. `container` is the container's own address. */
  way: 'site' | 'http' | 'port' | 'container';
  /** The host of a site, or else the port. */
  name: string;
  path: string;
  /** For messages: the client, and the address that it has connected to. */
  route: string;
  /** The HTTP status, or 0 if the connection was rejected. */
  status: number;
  /** The `SERVICE:PORT` that has responded, if one has. */
  reached: string | undefined;
}

/** Every host and port that the apps of a sequence have ever had. */
export interface ProbeTargets {
  sequence: string;
  hosts: ReadonlySet<string>;
  ports: ReadonlySet<number>;
}

export const describeProbe = ({ way, name, path, route }: Probe): string =>
  `${route}, ${way} ${name}${way === 'site' ? path : ''}`;

export async function probeAll(clients: Clients, targets: ProbeTargets): Promise<Probe[]> {
  const probesOf = async (client: Client): Promise<Probe[]> => {
    const { kind, node } = client;
    const nodes = [...clients.nodeAddresses, ...(node ? [node.gateway] : [])];
    // Only a container's own node routes its address. From elsewhere, the request would leave the lab.
    const containers = node ? await containerAddressesOn(node.name, targets.sequence) : [];
    const attempts = [
      ...nodes.flatMap((address) => attemptsAt(address, targets)),
      ...containers.flatMap((address) =>
        Object.values(CONTAINER_PORTS).flatMap((ports) =>
          ports.map((port) => portAttempt('container', address, port)),
        ),
      ),
    ];
    const responses = await client.send(
      attempts.map(({ way, name, ...target }) => ({
        ...target,
        host: name,
        connectTimeoutMs: way === 'container' ? CONNECT_TIMEOUT_MS.container : CONNECT_TIMEOUT_MS.node,
      })),
    );
    return attempts.map(({ way, name, path, address }, index) => ({
      client: kind,
      way,
      name,
      path,
      route: `${kind}${node ? ` on ${node.name}` : ''} via ${address}`,
      status: Number(/^HTTP\/1\.\d (\d+)/.exec(responses[index] ?? '')?.[1] ?? 0),
      reached: /reached (\S+)/.exec(responses[index] ?? '')?.[1],
    }));
  };
  return (await Promise.all(clients.all.map(probesOf))).flat();
}

type Attempt = Pick<Probe, 'way' | 'name' | 'path'> & { address: string; port: number };

const portAttempt = (way: Probe['way'], address: string, port: number): Attempt => ({
  way,
  name: `${port}`,
  path: '/',
  address,
  port,
});

const attemptsAt = (address: string, { hosts, ports }: ProbeTargets): Attempt[] => [
  ...[...hosts].flatMap((name): Attempt[] => [
    ...PATHS.map((path) => ({ way: 'site' as const, name, path, address, port: 443 })),
    { way: 'http', name, path: '/', address, port: 80 },
  ]),
  ...[...ports].map((port) => portAttempt('port', address, port)),
];

async function containerAddressesOn(node: string, sequence: string): Promise<string[]> {
  const script = `docker ps -qf "label=$0" | xargs -r docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}'`;
  return (await must(node, 'sh', '-c', script, `${SEQUENCE_LABEL}=${sequence}`)).split(/\s+/).filter(Boolean);
}
