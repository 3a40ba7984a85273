import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { HostNeeds } from '../../../../src/app/definition/host-needs.ts';
import { parseListeners } from '../../../../src/docker/connections.ts';
import { survey } from '../../../../src/engine/actions/survey.ts';
import { allListeners } from '../../../../src/peer/doctor/ports.ts';
import type { StepFakes } from '../../../support/steps.ts';

const { signal } = new AbortController();
const MIB = 1024 ** 2;

/** What a node has; by default room for everything. */
interface Node {
  free?: number;
  files?: number;
  networks?: string[];
  pools?: number;
  volumes?: string[];
  secrets?: string[];
  containers?: { container: string; project: string; port: number; address?: string }[];
  /** It is one of a Docker swarm. */
  swarm?: boolean;
  /** The app has a container in the host's network. */
  onHost?: boolean;
  /** Of programs, as lines of the kernel's table: address, port, inode. */
  programs?: [string, string, string][];
}

/** Looks at the node on behalf of the app `shop`, whose release needs this. */
async function look(needs: Partial<HostNeeds>, node: Node = {}, more: object = {}): Promise<unknown> {
  const { free = 1024 * MIB, files, networks = [], pools = 9, volumes = [], containers = [] } = node;
  const table = [
    '',
    ...(node.programs ?? []).map(
      ([address, port, inode]) => `0: ${address}:${port} 0:0 0A 0 0 0 0 0 ${inode} 1`,
    ),
  ];
  const deps = {
    engine: {
      volumes: async () => volumes,
      containers: async () => (node.onHost ? [{ ...RUNNING, hostNetwork: true }] : []),
      isInSwarm: async () => node.swarm ?? false,
      networks: async () => networks,
      networkProblem: async (wanted: unknown[]) => (wanted.length > pools ? 'no available pool' : undefined),
      publishedPorts: async () =>
        containers.map((each) => ({ protocol: 'tcp', address: '0.0.0.0', ...each })),
    },
    host: {
      listeners: async () => parseListeners(table.join('\n')),
      haproxySockets: async () => new Set(['4711']),
      missingSecrets: async (app: string, names: string[]) =>
        names.filter((name) => !(node.secrets ?? []).includes(`${app}/${name}`)),
      dockerDisk: async () => ({ root: '/var/lib/docker', free, files }),
    },
    store: {
      list: async () => [],
      provisional: async () => [],
      subvolumes: async () => new Map(),
      troubles: async () => [],
    },
    cutover: { hold: 0, drain: 0 },
  } as unknown as StepFakes;
  const host = { ports: [], networks: [], external: [], ...needs };
  const about = { name: 'shop', project: 'shop', volumes: [], replicas: false, ...more };
  const mandate = { app: 'shop', fence: 1, operation: 'o' };
  return survey.run(deps, { kind: 'survey', ...about, host }, { signal, mandate, report: () => undefined });
}

const port = (from: number, more: object = {}) => ({
  ports: [{ service: 'web', from, to: from, protocol: 'tcp', address: '', ...more }],
});
const own = {
  networks: [
    { name: 'shop_default', services: ['web'] },
    { name: 'shop_back', services: ['web'] },
  ],
};
const external = (kind: 'network' | 'volume' | 'secret', name: string) => ({ kind, name, services: ['web'] });
const RUNNING = {
  id: 'c',
  name: 'shop-web-1',
  service: 'web',
  state: 'running',
  image: 'i',
  mounts: [],
  aliases: {},
  dependsOn: [],
};
const squatter = { container: 'squatter', project: '', port: 8081 };

it.each<[string, Partial<HostNeeds>, Node, RegExp, RegExp]>([
  [
    'the disk is full',
    {},
    { free: 0 },
    /Docker's disk is full \(\/var\/lib\/docker\)/,
    /docker builder prune/,
  ],
  ['it can have no more files', {}, { files: 0 }, /disk is full/, /docker system df/],
  [
    'a container has the port',
    port(8081),
    { containers: [squatter] },
    /port 8081 of service web is already used by container squatter/,
    /another port/,
  ],
  [
    'a program has the port',
    port(53),
    { programs: [['3500007F', '0035', '9']] },
    /port 53 .* a process on the node \(see `ss -lnp/,
    /stop the program that uses this one/,
  ],
  [
    'HAProxy has it',
    port(5432),
    { programs: [['00000000', '1538', '4711']] },
    /port 5432 .* covey's HAProxy/,
    /another port/,
  ],
  [
    'all ports of a range are taken',
    port(8081, { to: 8082 }),
    { containers: [squatter, { ...squatter, port: 8082 }] },
    /every port from 8081 to 8082/,
    /another/,
  ],
  [
    'Docker has no addresses left',
    own,
    { pools: 1 },
    /cannot create network shop_default, shop_back: no available pool\.$/,
    /network prune.*default-address-pools.*`bip`/,
  ],
  [
    'a network of others is not there',
    { external: [external('network', 'office')] },
    {},
    /^The app cannot start on this node: .*external network office does not exist/,
    /docker network create office/,
  ],
  [
    'a volume of others is not there',
    { external: [external('volume', 'photos')] },
    { swarm: true },
    /external volume photos does not exist/,
    /docker volume create photos/,
  ],
  [
    'there is not the secret that it asks for',
    { external: [external('secret', 'db-password'), external('secret', 'key')] },
    { secrets: ['shop/key'] },
    /: external secret db-password is not set\.$/,
    /^Run `covey secret set shop db-password`\.$/,
  ],
])('a release is refused before anything is stopped where %s', async (_, needs, node, message, hint) => {
  await expect(look(needs, node)).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringMatching(message),
    hint: expect.stringMatching(hint),
  });
});

it.each([
  ['https://git.example.com/shop', 'master', 'https://git.example.com/shop key --branch master'],
  ['https://bot:pw@git.example.com/shop', 'v1', 'https://git.example.com/shop key --branch v1'],
  ['git@git.example.com:a/shop', "it's;1", "git@git.example.com:a/shop key --branch 'it'\\''s;1'"],
])('before the first deploy of %s (%s) a secret is set by where the app comes from', async (...given) => {
  const [repo, branch, words] = given;
  const needs = { external: [external('secret', 'key')] };
  await expect(look(needs, {}, { first: { repo, branch } })).rejects.toMatchObject({
    hint: `Run \`covey secret set ${words}\`.`,
  });
});

it.each([
  ['secret', 'covey secret set shop'],
  ['volume', 'docker volume create'],
  ['network', 'docker network create'],
] as const)(
  'the name of a %s is one word of the command that helps, whatever it is',
  async (kind, command) => {
    await expect(look({ external: [external(kind, 'a; reboot')] })).rejects.toMatchObject({
      hint: expect.stringContaining(`${command} 'a; reboot'`),
    });
  },
);

it('each command that helps has a line of its own, to be pasted', async () => {
  const needs = { external: [external('secret', 'key'), external('secret', 'salt')] };
  await expect(look(needs)).rejects.toMatchObject({
    hint: 'Run `covey secret set shop key`.\nRun `covey secret set shop salt`.',
  });
});

it('all that is in its way is told at once', async () => {
  const all = look({ ...port(8081), ...own }, { free: 0, pools: 0, containers: [squatter] });
  await expect(all).rejects.toThrow(/disk is full.*; port 8081.*; Docker cannot create network/);
});

it.each<[string, Partial<HostNeeds>, Node]>([
  [
    'its own containers have the port, and go',
    port(8081),
    { containers: [{ ...squatter, project: 'shop' }], programs: [['00000000', '1F91', '9']] },
  ],
  [
    'another address has the port',
    port(8081, { address: '10.0.0.1' }),
    { containers: [{ ...squatter, address: '127.0.0.1' }], programs: [['0100007F', '1F91', '9']] },
  ],
  ['another protocol has it', port(8081, { protocol: 'udp' }), { containers: [squatter] }],
  ['one port of a range is free', port(8081, { to: 8082 }), { containers: [squatter] }],
  ['its networks are there', own, { networks: ['shop_default', 'shop_back'], pools: 0 }],
  [
    'what it shares is there',
    { external: [external('network', 'office'), external('volume', 'photos')] },
    { networks: ['office'], volumes: ['photos'] },
  ],
  [
    'the network may be one of a swarm, which comes with the first container on it',
    { external: [external('network', 'office')] },
    { swarm: true },
  ],
  [
    'its own container in the network of the host may have the port',
    port(8081),
    { onHost: true, programs: [['00000000', '1F91', '9']] },
  ],
  [
    'a program has the port for IPv6 alone',
    port(8081, { address: '0.0.0.0' }),
    { programs: [['00000000000000000000000001000000', '1F91', '9']] },
  ],
  [
    'a container of others has it for IPv6 alone, for which Docker listens',
    port(8081, { address: '0.0.0.0' }),
    {
      containers: [{ ...squatter, address: '::' }],
      programs: [['00000000000000000000000000000000', '1F91', '9']],
    },
  ],
])('it is not where %s', async (_, needs, node) => {
  await expect(look(needs, node)).resolves.toMatchObject({ running: node.onHost ?? false });
});

it('a program that listens on this machine is seen', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port: number } = server.address() as { port: number };
  expect(await allListeners()).toContainEqual(
    expect.objectContaining({ port: number, protocol: 'tcp', address: '0100007F' }),
  );
});

it('the error has the reason missing-secret only if nothing else is in the way', async () => {
  const needs = { external: [external('secret', 'key')] };
  await expect(look(needs)).rejects.toMatchObject({ reason: 'missing-secret' });
  await expect(look(needs, { free: 0 })).rejects.toMatchObject({ code: 'refused', reason: undefined });
});
