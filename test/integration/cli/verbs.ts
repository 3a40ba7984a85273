import { expect } from 'vitest';
import type { Handlers } from '../../../src/rpc/handler.ts';
import { at, covey, messages, plan, shop, start } from './runs.ts';

/** A command's arguments, the fake peer's handlers, and the expected last line of JSON output. */
interface Case {
  readonly args: readonly string[];
  readonly answers: Partial<Handlers['Cluster']>;
  readonly last: object;
}

async function* operation() {
  yield* messages;
}
export const done = { outcome: { app: plan.app, deployId: 'id-1', generation: 42, silentNodes: ['node3'] } };

/** A test case for each command that calls a peer. */
export const asking: Record<string, Case> = {
  deploy: { args: [...shop, '--master', 'node1'], answers: { Deploy: operation }, last: done },
  destroy: { args: [...shop, '--yes'], answers: { Destroy: operation }, last: done },
  move: {
    args: ['shop', '--to', 'node2'],
    answers: { Apps: async () => ({ apps: [{ name: 'shop', master: 'node1' }] }), Deploy: operation },
    last: done,
  },
  drain: {
    args: ['n', '--yes'],
    answers: {
      Apps: async () => ({}),
      Nodes: async () => ({ nodes: [{ name: 'n', state: 'alive' }] }),
    },
    last: { node: 'n', moves: [], replicas: [], services: [], moved: [], failed: [] },
  },
  drill: {
    args: ['shop', '--redeploy-only', '--plan'],
    answers: {
      Apps: async () => ({ apps: [{ name: 'shop', master: 'n', urls: ['http://shop.lab'] }] }),
      Nodes: async () => ({ nodes: [{ name: 'n', state: 'alive' }] }),
    },
    last: { app: 'shop', sites: ['http://shop.lab/'], rate: 50, all: { requests: 0 }, failures: [] },
  },
  leave: { args: ['n'], answers: { Leave: async () => ({ node: 'n' }) }, last: { node: 'n' } },
  remove: { args: ['n'], answers: { RemoveNode: async () => ({ node: 'n' }) }, last: { node: 'n' } },
  maintenance: {
    args: ['on', 'shop'],
    answers: { Maintenance: async () => ({}) },
    last: { app: 'shop', maintenance: true },
  },
  outdated: {
    args: [],
    answers: { Outdated: async () => ({ images: [{ app: 'shop', image: 'node:24' }] }) },
    last: { images: [{ app: 'shop', image: 'node:24', newest: '', outdated: false }], problems: [] },
  },
  update: {
    args: ['shop'],
    answers: { Apps: async () => ({ apps: [{ name: 'shop', repo: 'r', branch: 'b' }] }), Deploy: operation },
    last: done,
  },
  follow: {
    args: ['shop', '--webhook'],
    answers: { Follow: async ({ app, webhook }) => ({ app, branch: 'main', secret: webhook ? 's' : '' }) },
    last: { app: 'shop', branch: 'main', notBetween: '', url: '', secret: 's' },
  },
  preview: {
    args: ['shop', 'cart'],
    answers: {
      Apps: async () => ({ apps: [{ name: 'shop', repo: 'r', branch: 'b', master: 'n', slave: 'm' }] }),
      Deploy: operation,
      Follow: async () => ({}),
    },
    last: done,
  },
  secret: {
    args: ['list', 'shop'],
    answers: { Secrets: async () => ({ app: 'shop', secrets: [{ name: 'key', changed: 1, by: 'alice' }] }) },
    last: { app: 'shop', secrets: [{ name: 'key', changed: 1, by: 'alice', services: [] }] },
  },
  backup: { args: ['shop'], answers: { Backup: operation }, last: done },
  verify: { args: ['shop'], answers: { ProveBackup: operation }, last: done },
  backups: {
    args: [],
    answers: { Backups: async () => ({ backups: [{ app: 'shop', id: 'a', at: 1, node: 'n' }] }) },
    last: { backups: [{ app: 'shop', id: 'a', at: 1, node: 'n', bytes: 0, volumes: [] }] },
  },
  'backup-store': {
    args: ['--every', '1d'],
    answers: { SetBackupStore: async ({ every }) => ({ url: '/b', every }) },
    last: { url: '/b', every: '1d' },
  },
  apps: {
    args: [],
    answers: { Apps: async () => ({ apps: [{ name: 'a' }] }) },
    last: { apps: [{ name: 'a' }] },
  },
  app: {
    args: ['shop'],
    answers: { App: async () => ({ app: { name: 'shop' } }) },
    last: { app: { name: 'shop' }, nodes: [], containers: [], volumes: [], releases: [], problems: [] },
  },
  nodes: { args: [], answers: { Nodes: async () => ({ nodes: [] }) }, last: { nodes: [] } },
  status: {
    args: [],
    answers: { Status: async () => ({}) },
    last: { nodes: [], problems: [], notices: [], details: [], balanced: [] },
  },
  watch: {
    args: ['shop', '--kind', 'node'],
    answers: {
      async *Watch() {
        yield { kind: 'node.back', at: 1, node: 'node2', text: 'node2 is back', details: { a: 'b' } };
      },
    },
    last: { kind: 'node.back', at: 1, app: '', node: 'node2', text: 'node2 is back', details: { a: 'b' } },
  },
  logs: {
    args: ['shop'],
    answers: {
      async *Logs() {
        yield { service: 'web', container: 'shop-web-1', stream: 'STDERR', line: Buffer.from('oh') };
      },
    },
    last: { service: 'web', container: 'shop-web-1', stream: 'STDERR', time: '', line: 'oh', partial: false },
  },
  exec: {
    args: ['shop', 'ls'],
    answers: {
      async *Exec() {
        yield { exitCode: 0 };
      },
    },
    last: { exitCode: 0 },
  },
  volumes: { args: [], answers: { Volumes: async () => ({}) }, last: { volumes: [], retention: [] } },
  files: {
    args: ['shop', 'data'],
    answers: {
      async *Files({ volume }) {
        yield { entry: { name: volume, kind: 'FOLDER' } };
      },
    },
    last: { entries: [{ name: 'data', kind: 'FOLDER', size: 0, modifiedAt: 0 }] },
  },
  snapshots: {
    args: ['shop'],
    answers: { Snapshots: async () => ({}) },
    last: { snapshots: [], problems: [] },
  },
  snapshot: { args: ['shop'], answers: { Snapshot: operation }, last: done },
  restore: { args: ['shop', '--yes'], answers: { Restore: operation }, last: done },
  clone: { args: ['shop', '--volume', 'db', '--to', 'x'], answers: { Clone: operation }, last: done },
  migrate: { args: ['p', 'q', '--yes'], answers: { Migrate: operation }, last: done },
  releases: { args: ['shop'], answers: { Releases: async () => ({}) }, last: { releases: [], problem: '' } },
  history: { args: [], answers: { History: async () => ({}) }, last: { operations: [], problems: [] } },
  event: {
    args: ['destroy', '{"repo":"r"}'],
    answers: {
      async *Event() {
        yield { id: 'e-1', name: 'destroy', state: 'fired' };
      },
    },
    last: { id: 'e-1', name: 'destroy', state: 'fired', apps: [] },
  },
  records: { args: [], answers: { Records: async () => ({}) }, last: { records: [] } },
  rollback: { args: ['shop', '--yes'], answers: { Rollback: operation }, last: done },
  render: { args: [], answers: { Render: async () => ({ node: 'n' }) }, last: { node: 'n', files: [] } },
  doctor: { args: [], answers: { Doctor: async () => ({}) }, last: { findings: [] } },
  whoami: {
    args: [],
    answers: { WhoAmI: async () => ({ name: 'alice', role: 'admin' }) },
    last: { name: 'alice', role: 'admin', token: '', limits: null, apps: [] },
  },
  user: { args: ['list'], answers: { Users: async () => ({}) }, last: { users: [] } },
  token: {
    args: ['add', 'ci'],
    answers: { MakeToken: async () => ({ text: 'covey_x', token: { id: 'x' } }) },
    last: { text: 'covey_x', token: { id: 'x', user: '', until: 0 } },
  },
};

/** Asserts that a command prints a JSON error and exits with 72 if the peer rejects the call. */
export async function expectErrorAsJson(command: string): Promise<void> {
  const served = await start({});
  const args = asking[command]?.args ?? [];
  const { stdout, stderr, exitCode } = await covey([command, ...args, '--json', ...at(served)]);
  expect({ stdout, exitCode }).toEqual({ stdout: '', exitCode: 72 });
  expect(JSON.parse(stderr)).toEqual({ error: { code: 'refused', message: 'not in this test' } });
}
