import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { HostNeeds } from '../../../../src/app/definition/host-needs.ts';
import { parseListeners } from '../../../../src/docker/connections.ts';
import { surveyStep } from '../../../../src/engine/actions/survey.ts';
import { listHostListeners } from '../../../../src/handlers/doctor/sources/ports.ts';
import type { StepFakes } from '../../../support/steps.ts';

const { signal } = new AbortController();
const MIB = 1024 ** 2;

/** The state of a fake node. By default, it meets every need. */
interface FakeNode {
  free?: number;
  files?: number;
  networks?: string[];
  pools?: number;
  volumes?: string[];
  secrets?: string[];
  containers?: { container: string; project: string; port: number; address?: string }[];
  /** The node is a member of a Docker swarm. */
  swarm?: boolean;
  /** The app has a container on the host network. */
  onHost?: boolean;
  /** The host's listening sockets, as in the kernel's table: address, port, inode. */
  programs?: [string, string, string][];
}

/** Surveys the node for the app `shop`, whose release has these needs. */
async function surveyNode(
  needs: Partial<HostNeeds>,
  node: FakeNode = {},
  more: object = {},
): Promise<unknown> {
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
      networkProblem: async (required: unknown[]) =>
        required.length > pools ? 'no available pool' : undefined,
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
      blockingLeftovers: async () => [],
    },
    cutover: { hold: 0, drain: 0 },
  } as unknown as StepFakes;
  const host = { ports: [], networks: [], external: [], ...needs };
  const fields = { name: 'shop', project: 'shop', volumes: [], replicas: false, ...more };
  const mandate = { app: 'shop', fence: 1, operation: 'o' };
  return surveyStep.run(
    deps,
    { kind: 'survey', ...fields, host },
    { signal, mandate, report: () => undefined },
  );
}

const port = (from: number, more: object = {}) => ({
  ports: [{ service: 'web', from, to: from, protocol: 'tcp', address: '', ...more }],
});
const ownNetworks = {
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
const otherContainer = { container: 'squatter', project: '', port: 8081 };

it.each<[string, Partial<HostNeeds>, FakeNode, RegExp, RegExp]>([
  [
    'the disk is full',
    {},
    { free: 0 },
    /Docker's disk is full \(\/var\/lib\/docker\)/,
    /docker builder prune/,
  ],
  ['the disk has no free inodes', {}, { files: 0 }, /disk is full/, /docker system df/],
  [
    'a container uses the port',
    port(8081),
    { containers: [otherContainer] },
    /port 8081 of service web is already used by container squatter/,
    /another port/,
  ],
  [
    'a program uses the port',
    port(53),
    { programs: [['3500007F', '0035', '9']] },
    /port 53 .* a process on the node \(see `ss -lnp/,
    /stop the program that uses this one/,
  ],
  [
    'HAProxy uses the port',
    port(5432),
    { programs: [['00000000', '1538', '4711']] },
    /port 5432 .* covey's HAProxy/,
    /another port/,
  ],
  [
    'all ports of a range are in use',
    port(8081, { to: 8082 }),
    { containers: [otherContainer, { ...otherContainer, port: 8082 }] },
    /every port from 8081 to 8082/,
    /another/,
  ],
  [
    'Docker has no address pools left',
    ownNetworks,
    { pools: 1 },
    /cannot create network shop_default, shop_back: no available pool\.$/,
    /network prune.*default-address-pools.*`bip`/,
  ],
  [
    'an external network does not exist',
    { external: [external('network', 'office')] },
    {},
    /^The app cannot start on this node: .*external network office does not exist/,
    /docker network create office/,
  ],
  [
    'an external volume does not exist',
    { external: [external('volume', 'photos')] },
    { swarm: true },
    /external volume photos does not exist/,
    /docker volume create photos/,
  ],
  [
    'an external secret is not set',
    { external: [external('secret', 'db-password'), external('secret', 'key')] },
    { secrets: ['shop/key'] },
    /: external secret db-password is not set\.$/,
    /^Run `covey secret set shop db-password`\.$/,
  ],
])('rejects a release before anything is stopped if %s', async (_, needs, node, message, hint) => {
  await expect(surveyNode(needs, node)).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringMatching(message),
    hint: expect.stringMatching(hint),
  });
});

it.each([
  ['https://git.example.com/shop', 'master', 'https://git.example.com/shop key --branch master'],
  ['https://bot:pw@git.example.com/shop', 'v1', 'https://git.example.com/shop key --branch v1'],
  ['git@git.example.com:a/shop', "it's;1", "git@git.example.com:a/shop key --branch 'it'\\''s;1'"],
])(
  'before the first deploy of %s (%s), the hint for a secret names the repository and branch',
  async (...row) => {
    const [repo, branch, words] = row;
    const needs = { external: [external('secret', 'key')] };
    await expect(surveyNode(needs, {}, { first: { repo, branch } })).rejects.toMatchObject({
      hint: `Run \`covey secret set ${words}\`.`,
    });
  },
);

it.each([
  ['secret', 'covey secret set shop'],
  ['volume', 'docker volume create'],
  ['network', 'docker network create'],
] as const)('shell-quotes the name of a %s in the hint', async (kind, command) => {
  await expect(surveyNode({ external: [external(kind, 'a; reboot')] })).rejects.toMatchObject({
    hint: expect.stringContaining(`${command} 'a; reboot'`),
  });
});

it('puts each command of the hint on its own line', async () => {
  const needs = { external: [external('secret', 'key'), external('secret', 'salt')] };
  await expect(surveyNode(needs)).rejects.toMatchObject({
    hint: 'Run `covey secret set shop key`.\nRun `covey secret set shop salt`.',
  });
});

it('reports all obstacles in one error', async () => {
  const all = surveyNode(
    { ...port(8081), ...ownNetworks },
    { free: 0, pools: 0, containers: [otherContainer] },
  );
  await expect(all).rejects.toThrow(/disk is full.*; port 8081.*; Docker cannot create network/);
});

it.each<[string, Partial<HostNeeds>, FakeNode]>([
  [
    "the app's own containers use the port",
    port(8081),
    { containers: [{ ...otherContainer, project: 'shop' }], programs: [['00000000', '1F91', '9']] },
  ],
  [
    'the port is in use only on another address',
    port(8081, { address: '10.0.0.1' }),
    { containers: [{ ...otherContainer, address: '127.0.0.1' }], programs: [['0100007F', '1F91', '9']] },
  ],
  [
    'the port is in use only for another protocol',
    port(8081, { protocol: 'udp' }),
    { containers: [otherContainer] },
  ],
  ['one port of a range is free', port(8081, { to: 8082 }), { containers: [otherContainer] }],
  ['its networks already exist', ownNetworks, { networks: ['shop_default', 'shop_back'], pools: 0 }],
  [
    'its external network and volume exist',
    { external: [external('network', 'office'), external('volume', 'photos')] },
    { networks: ['office'], volumes: ['photos'] },
  ],
  [
    'a missing network may be a swarm network, which appears with its first container',
    { external: [external('network', 'office')] },
    { swarm: true },
  ],
  [
    "the port's listener may be the app's own container on the host network",
    port(8081),
    { onHost: true, programs: [['00000000', '1F91', '9']] },
  ],
  [
    'a program uses the port only for IPv6',
    port(8081, { address: '0.0.0.0' }),
    { programs: [['00000000000000000000000001000000', '1F91', '9']] },
  ],
  [
    "another project's container publishes the port only for IPv6",
    port(8081, { address: '0.0.0.0' }),
    {
      containers: [{ ...otherContainer, address: '::' }],
      programs: [['00000000000000000000000000000000', '1F91', '9']],
    },
  ],
])('accepts a release if %s', async (_, needs, node) => {
  await expect(surveyNode(needs, node)).resolves.toMatchObject({ running: node.onHost ?? false });
});

it('finds a program that listens on this machine', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port: number } = server.address() as { port: number };
  expect(await listHostListeners()).toContainEqual(
    expect.objectContaining({ port: number, protocol: 'tcp', address: '0100007F' }),
  );
});

it('the error has the reason missing-secret only if there is no other obstacle', async () => {
  const needs = { external: [external('secret', 'key')] };
  await expect(surveyNode(needs)).rejects.toMatchObject({ reason: 'missing-secret' });
  await expect(surveyNode(needs, { free: 0 })).rejects.toMatchObject({ code: 'refused', reason: undefined });
});
