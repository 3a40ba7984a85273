import { expect } from 'vitest';
import type { RpcHandlers } from '../../../src/rpc/handler.ts';
import { covey, deployProgress, peerArgs, plan, shopRepoAndBranch, startFakePeer } from './run-cli.ts';

/** A command's arguments, the fake peer's handlers, and the expected last line of JSON output. */
interface Case {
  readonly args: readonly string[];
  readonly handlers: Partial<RpcHandlers['Cluster']>;
  readonly lastLine: object;
}

async function* operation() {
  yield* deployProgress;
}
export const deployOutcome = {
  outcome: { app: plan.app, deployId: 'id-1', generation: 42, silentNodes: ['node3'] },
};

/** A test case for each command that calls a peer. */
export const commandCases: Record<string, Case> = {
  'app deploy': {
    args: [...shopRepoAndBranch, '--master', 'node1'],
    handlers: { Deploy: operation },
    lastLine: deployOutcome,
  },
  'app adopt': {
    args: ['shop', '--yes'],
    handlers: {
      Apps: async () => ({ apps: [{ name: 'shop' }] }),
      Settings: async () => ({}),
      Nodes: async () => ({ checksAddresses: true }),
      Up: operation,
    },
    lastLine: deployOutcome,
  },
  volume: {
    args: ['add', 'shop', './exports', '--yes'],
    handlers: {
      Settings: async () => ({ hasSettings: true }),
      Nodes: async () => ({ checksAddresses: true }),
      Up: operation,
    },
    lastLine: deployOutcome,
  },
  domain: {
    args: ['add', 'shop', 'shop.example.com', '--yes'],
    handlers: {
      Settings: async () => ({ hasSettings: true }),
      Nodes: async () => ({ checksAddresses: true }),
      Up: operation,
    },
    lastLine: deployOutcome,
  },
  env: {
    args: ['list', 'shop'],
    handlers: { Settings: async () => ({ app: 'shop', variables: [{ name: 'KEY' }] }) },
    lastLine: { app: 'shop', variables: [{ name: 'KEY', file: '' }] },
  },
  'app destroy': {
    args: [...shopRepoAndBranch, '--yes'],
    handlers: { Destroy: operation },
    lastLine: deployOutcome,
  },
  move: {
    args: ['shop', '--to', 'node2'],
    handlers: { Apps: async () => ({ apps: [{ name: 'shop', master: 'node1' }] }), Deploy: operation },
    lastLine: deployOutcome,
  },
  'node cordon': {
    args: ['n'],
    handlers: { Cordon: async (request) => request },
    lastLine: { node: 'n', cordon: 'cordoned' },
  },
  'node uncordon': {
    args: ['n'],
    handlers: { Cordon: async ({ node, cordon }) => ({ node, changed: cordon === 'none' }) },
    lastLine: { node: 'n', changed: true },
  },
  'node drain': {
    args: ['n', '--yes'],
    handlers: {
      Cordon: async () => ({}),
      WithdrawTraffic: async () => ({}),
      Apps: async () => ({}),
      Nodes: async () => ({ nodes: [{ name: 'n', state: 'alive' }] }),
    },
    lastLine: { node: 'n', moves: [], replicas: [], services: [], moved: [], failed: [] },
  },
  'debug drill': {
    args: ['shop', '--redeploy-only', '--plan'],
    handlers: {
      Apps: async () => ({ apps: [{ name: 'shop', master: 'n', urls: ['http://shop.lab'] }] }),
      Nodes: async () => ({ nodes: [{ name: 'n', state: 'alive' }] }),
    },
    lastLine: { app: 'shop', sites: ['http://shop.lab/'], rate: 50, all: { requests: 0 }, failures: [] },
  },
  'node leave': { args: ['n'], handlers: { Leave: async () => ({ node: 'n' }) }, lastLine: { node: 'n' } },
  'node remove': {
    args: ['n'],
    handlers: { RemoveNode: async () => ({ node: 'n' }) },
    lastLine: { node: 'n' },
  },
  'failover show': {
    args: ['shop'],
    handlers: { Failover: async () => ({ app: 'shop', settings: { automatic: true } }) },
    lastLine: { app: 'shop', settings: { automatic: true } },
  },
  'app maintenance': {
    args: ['on', 'shop'],
    handlers: { Maintenance: async () => ({}) },
    lastLine: { app: 'shop', maintenance: true },
  },
  'domain certificates': {
    args: [],
    handlers: {
      SiteCertificates: async () => ({
        certificates: [{ app: 'shop', host: '*.example.com', state: 'pending' }],
      }),
    },
    lastLine: { certificates: [{ app: 'shop', host: '*.example.com', state: 'pending', problem: '' }] },
  },
  'app outdated': {
    args: [],
    handlers: { Outdated: async () => ({ images: [{ app: 'shop', image: 'node:24' }] }) },
    lastLine: { images: [{ app: 'shop', image: 'node:24', newest: '', outdated: false }], problems: [] },
  },
  'app update': {
    args: ['shop'],
    handlers: { Apps: async () => ({ apps: [{ name: 'shop', repo: 'r', branch: 'b' }] }), Deploy: operation },
    lastLine: deployOutcome,
  },
  'app follow on': {
    args: ['shop', '--webhook'],
    handlers: { Follow: async ({ app, webhook }) => ({ app, branch: 'main', secret: webhook ? 's' : '' }) },
    lastLine: { app: 'shop', branch: 'main', notBetween: '', url: '', secret: 's' },
  },
  'app preview': {
    args: ['shop', 'cart'],
    handlers: {
      Apps: async () => ({ apps: [{ name: 'shop', repo: 'r', branch: 'b', master: 'n', slave: 'm' }] }),
      Deploy: operation,
      Follow: async () => ({}),
    },
    lastLine: deployOutcome,
  },
  secret: {
    args: ['list', 'shop'],
    handlers: { Secrets: async () => ({ app: 'shop', secrets: [{ name: 'key', changed: 1, by: 'alice' }] }) },
    lastLine: { app: 'shop', secrets: [{ name: 'key', changed: 1, by: 'alice', services: [] }] },
  },
  'backup create': { args: ['shop'], handlers: { Backup: operation }, lastLine: deployOutcome },
  'backup verify': { args: ['shop'], handlers: { ProveBackup: operation }, lastLine: deployOutcome },
  'backup list': {
    args: [],
    handlers: { Backups: async () => ({ backups: [{ app: 'shop', id: 'a', at: 1, node: 'n' }] }) },
    lastLine: { backups: [{ app: 'shop', id: 'a', at: 1, node: 'n', bytes: 0, volumes: [] }] },
  },
  'cluster config': {
    args: ['set', 'acme.email', 'ops@example.com'],
    handlers: {
      SetConfig: async ({ set }) => ({ settings: [{ key: 'acme.email', value: set['acme.email'] }] }),
    },
    lastLine: { settings: [{ key: 'acme.email', value: 'ops@example.com' }], nodes: [] },
  },
  'cluster dns': {
    args: ['set', 'covey.test', '--name', 'a.covey.test', '--ttl', '5'],
    handlers: { SetDns: async ({ zone, addNames, ttl }) => ({ zones: [{ zone, names: addNames, ttl }] }) },
    lastLine: { zones: [{ zone: 'covey.test', names: ['a.covey.test'], ttl: 5 }] },
  },
  'cluster floating-ip': {
    args: ['set', '127.0.0.9', '--interface', 'eth1'],
    handlers: { SetFloatingIp: async ({ addresses, device }) => ({ addresses, device, holder: 'n' }) },
    lastLine: { addresses: ['127.0.0.9'], device: 'eth1', holder: 'n' },
  },
  'backup store': {
    args: ['--every', '1d'],
    handlers: { SetBackupStore: async ({ every }) => ({ url: '/b', every }) },
    lastLine: { url: '/b', every: '1d' },
  },
  'app list': {
    args: [],
    handlers: { Apps: async () => ({ apps: [{ name: 'a' }] }) },
    lastLine: { apps: [{ name: 'a' }] },
  },
  'app show': {
    args: ['shop'],
    handlers: { App: async () => ({ app: { name: 'shop' } }) },
    lastLine: { app: { name: 'shop' }, nodes: [], containers: [], volumes: [], releases: [], problems: [] },
  },
  'node list': { args: [], handlers: { Nodes: async () => ({ nodes: [] }) }, lastLine: { nodes: [] } },
  status: {
    args: [],
    handlers: { Status: async () => ({}) },
    lastLine: { nodes: [], problems: [], notices: [], details: [], balanced: [] },
  },
  'cluster watch': {
    args: ['shop', '--kind', 'node'],
    handlers: {
      async *Watch() {
        yield { kind: 'node.back', at: 1, node: 'node2', text: 'node2 is back', details: { a: 'b' } };
      },
    },
    lastLine: {
      kind: 'node.back',
      at: 1,
      app: '',
      node: 'node2',
      text: 'node2 is back',
      details: { a: 'b' },
    },
  },
  logs: {
    args: ['shop'],
    handlers: {
      async *Logs() {
        yield { service: 'web', container: 'shop-web-1', stream: 'STDERR', line: Buffer.from('oh') };
      },
    },
    lastLine: {
      service: 'web',
      container: 'shop-web-1',
      stream: 'STDERR',
      time: '',
      line: 'oh',
      partial: false,
    },
  },
  exec: {
    args: ['shop', 'ls'],
    handlers: {
      async *Exec() {
        yield { exitCode: 0 };
      },
    },
    lastLine: { exitCode: 0 },
  },
  run: {
    args: ['shop', 'web', 'ls'],
    handlers: {
      async *Run() {
        yield { exitCode: 0 };
      },
    },
    lastLine: { exitCode: 0 },
  },
  'volume list': {
    args: [],
    handlers: { Volumes: async () => ({}) },
    lastLine: { volumes: [], retention: [] },
  },
  cp: {
    args: [import.meta.filename, 'shop:web:/data'],
    handlers: {
      async *CopyIn(inputs) {
        for await (const { end } of inputs) if (end) yield { result: { path: '/data/cases.ts', files: 1 } };
      },
    },
    lastLine: { result: { app: 'shop', direction: 'upload', path: '/data/cases.ts', files: 1 } },
  },
  'volume files': {
    args: ['shop', 'data'],
    handlers: {
      async *Files({ volume }) {
        yield { entry: { name: volume, kind: 'FOLDER' } };
      },
    },
    lastLine: { entries: [{ name: 'data', kind: 'FOLDER', size: 0, modifiedAt: 0 }] },
  },
  'snapshot list': {
    args: ['shop'],
    handlers: { Snapshots: async () => ({}) },
    lastLine: { snapshots: [], problems: [] },
  },
  'snapshot create': { args: ['shop'], handlers: { Snapshot: operation }, lastLine: deployOutcome },
  'snapshot restore': { args: ['shop', '--yes'], handlers: { Restore: operation }, lastLine: deployOutcome },
  'volume clone': {
    args: ['shop', '--volume', 'db', '--to', 'x'],
    handlers: { Clone: operation },
    lastLine: deployOutcome,
  },
  'app migrate': { args: ['p', 'q', '--yes'], handlers: { Migrate: operation }, lastLine: deployOutcome },
  'app releases': {
    args: ['shop'],
    handlers: { Releases: async () => ({}) },
    lastLine: { releases: [], problem: '' },
  },
  top: { args: [], handlers: { Usage: async () => ({}) }, lastLine: { resources: [] } },
  'app requests': {
    args: ['shop'],
    handlers: { Requests: async () => ({ total: 3 }) },
    lastLine: { total: 3, requests: [] },
  },
  'app block': {
    args: ['shop'],
    handlers: { Describe: async () => ({ apps: [{ app: 'shop', settings: '{}' }] }) },
    lastLine: { blocks: [] },
  },
  'app history': {
    args: [],
    handlers: { History: async () => ({}) },
    lastLine: { operations: [], problems: [] },
  },
  'debug event': {
    args: ['destroy', '{"repo":"r"}'],
    handlers: {
      async *Event() {
        yield { id: 'e-1', name: 'destroy', state: 'fired' };
      },
    },
    lastLine: { id: 'e-1', name: 'destroy', state: 'fired', apps: [] },
  },
  'cluster records': { args: [], handlers: { Records: async () => ({}) }, lastLine: { records: [] } },
  rollback: { args: ['shop', '--yes'], handlers: { Rollback: operation }, lastLine: deployOutcome },
  'app source': {
    args: ['shop', '--branch', 'next', '--yes'],
    handlers: { ChangeSource: operation },
    lastLine: deployOutcome,
  },
  stop: { args: ['shop'], handlers: { Stop: operation }, lastLine: deployOutcome },
  start: { args: ['shop', 'web'], handlers: { Start: operation }, lastLine: deployOutcome },
  restart: { args: ['shop'], handlers: { Restart: operation }, lastLine: deployOutcome },
  'app rename': { args: ['shop', 'store'], handlers: { Rename: operation }, lastLine: deployOutcome },
  'app link': { args: ['shop', 'shop', '5432'], handlers: { Link: operation }, lastLine: deployOutcome },
  'app unlink': { args: ['shop', 'shop'], handlers: { Link: operation }, lastLine: deployOutcome },
  'debug render': {
    args: [],
    handlers: { Render: async () => ({ node: 'n' }) },
    lastLine: { node: 'n', files: [] },
  },
  'node doctor': { args: [], handlers: { Doctor: async () => ({}) }, lastLine: { findings: [] } },
  'debug test-notification': {
    args: [],
    handlers: { TestNotification: async () => ({}) },
    lastLine: { results: [] },
  },
  'user whoami': {
    args: [],
    handlers: { WhoAmI: async () => ({ name: 'alice', role: 'admin' }) },
    lastLine: { name: 'alice', role: 'admin', token: '', limits: null, apps: [] },
  },
  user: { args: ['list'], handlers: { Users: async () => ({}) }, lastLine: { users: [] } },
  'user token': {
    args: ['add', 'ci'],
    handlers: { MakeToken: async () => ({ text: 'covey_x', token: { id: 'x' } }) },
    lastLine: { text: 'covey_x', token: { id: 'x', user: '', until: 0 } },
  },
};

/** Asserts that a command prints a JSON error and exits with 72 if the peer rejects the call. */
export async function expectErrorAsJson(command: string): Promise<void> {
  const served = await startFakePeer({});
  const args = commandCases[command]?.args ?? [];
  const { stdout, stderr, exitCode } = await covey([
    ...command.split(' '),
    ...args,
    '--json',
    ...peerArgs(served),
  ]);
  expect({ stdout, exitCode }).toEqual({ stdout: '', exitCode: 72 });
  expect(JSON.parse(stderr)).toEqual({ error: { code: 'refused', message: 'not in this test' } });
}
