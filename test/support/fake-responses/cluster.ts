import { CLUSTER_SETTING_KEYS, isSecretSetting } from '../../../src/config/cluster-keys.ts';
import type { fakeCluster } from '../fake-cluster.ts';

type FakeCluster = ReturnType<typeof fakeCluster>;

const GIB = 1024 ** 3;
const DAY_MS = 86_400_000;

export const FAKE_TENANT = {
  name: 'agency',
  role: 'tenant',
  apps: ['search_main.61111'],
  limits: {
    repositories: ['git.example.com/agency/*'],
    domains: ['*.agency.example'],
    nodes: [],
    apps: 5,
    cpus: 4,
    memoryBytes: 4 * GIB,
    diskBytes: 20 * GIB,
    imageBytes: 0,
    firstPort: 0,
    lastPort: 0,
    runtime: '',
  },
  use: { cpus: 2, memoryBytes: 3.5 * GIB, disks: [{ node: 'node3', diskBytes: 6 * GIB, imageBytes: GIB }] },
};

/** Adds the responses for the pages of nodes, access and settings. */
export function addClusterResponses(cluster: FakeCluster): void {
  addNodeResponses(cluster);
  addAccessResponses(cluster);
  addSettingsResponses(cluster);
}

function addNodeResponses({ responses, apps }: FakeCluster): void {
  const updates = {
    check: 'os updates',
    state: 'warning',
    found: 'pending security updates: 3; reboot required',
    osUpdates: { securityUpdates: 3, rebootRequired: true },
    hint: 'Run `covey cluster reboot --update` on your own machine.',
  };
  const { Status } = responses;
  responses.Status = (request) => {
    const status = Status?.(request) as { nodes: { findings: object[] }[]; risks: { app: string }[] };
    status.nodes[1]?.findings.push(updates);
    const node = request.ifLost;
    if (!node) return status;
    const affected = apps
      .filter(({ master }) => master === node)
      .map(({ name, slave }) => ({
        app: name,
        effect: slave ? 'restarts' : 'down',
        risk: status.risks.find(({ app }) => app === name),
        newSlave: slave && 'node3',
        reason: slave ? '' : 'it has no replica',
      }));
    const demands = [
      { node: 'node1', memoryBytes: GIB, freeMemoryBytes: 12 * GIB, diskBytes: 0, freeDiskBytes: 450 * GIB },
    ];
    return {
      ...status,
      ifLost: { node, apps: affected, demands, keepsMajority: true, voters: 3, votersLeft: 2, traffic: [] },
    };
  };
  responses.Doctor = () => ({
    findings: [
      { check: 'docker', state: 'ok', found: 'Docker 26.1.5', hint: '' },
      updates,
      { check: 'clock', state: 'error', found: 'node1 is 40 s ahead', hint: 'Enable NTP.' },
    ],
  });
  responses.Cordon = () => ({ changed: true });
  responses.RemoveNode = ({ node }) => ({ node });
}

function addAccessResponses({ responses }: FakeCluster): void {
  const created = { by: 'alice', since: Date.now() - 9 * DAY_MS, error: '' };
  const user = { ...created, blocked: false, generation: 7, apps: [], tokens: 0, limits: null };
  responses.Users = () => ({
    users: [
      { ...user, ...FAKE_TENANT, tokens: 1 },
      { ...user, name: 'alice', role: 'admin' },
      { ...user, name: 'bob', role: 'operator', blocked: true },
    ],
  });
  responses.Tokens = () => ({
    tokens: [
      { ...created, id: '3f2a90c1d477', user: 'agency', note: 'CI', until: Date.now() + 21 * DAY_MS },
      {
        ...created,
        id: '77b01c9e02aa',
        user: 'zoe',
        note: 'signed in as viewer',
        until: Date.now() - DAY_MS,
      },
    ],
  });
  responses.MakeToken = () => ({ text: 'the-new-token' });
  for (const method of ['SetUser', 'RemoveUser', 'RemoveToken']) responses[method] = () => ({});
}

function addSettingsResponses({ responses, nodes }: FakeCluster): void {
  const values: Record<string, string> = {
    baseDomain: 'apps.example.com',
    'registry.ghcr.io': '',
    'webhooks.chat': 'https://chat.example.com',
  };
  const override = {
    key: 'acme.email',
    value: 'ops@example.com',
    source: '/etc/covey/covey.yml',
    additional: false,
  };
  const changed = { changed: Date.now() - DAY_MS, by: 'alice' };
  responses.Config = () => ({
    settings: [...new Set([...CLUSTER_SETTING_KEYS, ...Object.keys(values)])].map((key) => ({
      ...changed,
      key,
      value: values[key] ?? '',
      secret: isSecretSetting(key),
      source: key in values ? 'cluster' : 'default',
    })),
    nodes: nodes.map(({ name }, at) => ({
      node: name,
      state: 'applied',
      message: '',
      overrides: at < 2 ? [override] : [],
    })),
  });
  responses.SetConfig = responses.Config;
  responses.TestNotification = ({ node }) => ({
    results: [
      {
        node,
        receiver: 'https://chat.example.com',
        error: 'The receiver responded with 404.',
        hint: 'Check the URL.',
      },
    ],
  });
  responses.Dns ??= () => ({
    zones: [
      {
        ...changed,
        zone: 'example.com',
        provider: 'cloudflare',
        names: ['*.apps.example.com'],
        ttl: 60,
        published: nodes.map(({ name, address }) => ({ node: name, address })),
        error: '',
      },
    ],
    nodes: nodes.map(({ name, address }) => ({ name, addresses: [address], health: 'serving', reason: '' })),
    problems: [],
    warnings: [],
  });
  responses.FloatingIp ??= () => ({
    ...changed,
    addresses: ['192.0.2.100'],
    holder: 'node1',
    standby: ['node2', 'node3'],
    problems: [],
    warnings: [],
  });
}
