import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import type { ClusterView } from '../../../../src/cluster/view.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { container, runPasses } from './loop-fixture.ts';

const view = (
  ...apps: {
    name: string;
    master: string;
    slave?: string;
    commit?: string | undefined;
    volumes?: string[];
    balanced?: object;
  }[]
): ClusterView => ({
  apps: apps.map(({ name, ...record }) => ({
    name,
    index: 1,
    record: parseRecord(
      name,
      JSON.stringify({ repo_url: 'u', branch: 'm', slave: null, commit: 'c', deploy_id: 'now', ...record }),
    ),
  })),
  maintenance: new Set(),
  members: [],
});

const balanced = { nodes: ['n2', 'n1'], services: ['web'], hosts: [] };

/** Runs one pass on node n1. Returns the apps that it cleaned up, and its warnings. */
async function runCleanup(
  clusterView: ClusterView,
  node: {
    projects?: string[];
    live?: string[];
    releaseDirs?: string[];
    workingDir?: string;
    service?: string;
    state?: string;
    locked?: string[];
    failing?: string[];
  },
) {
  const { projects = [], live = [], releaseDirs = [], locked = [], failing = [] } = node;
  const left: string[] = [];
  const warnings: string[] = [];
  await runPasses([clusterView], {
    engine: {
      containers: async () =>
        projects.map((project) =>
          container('c', project, {
            workingDir: node.workingDir ?? '/deploy/x-old',
            service: node.service ?? 'web',
            state: node.state ?? 'exited',
          }),
        ),
    },
    store: { list: async () => live },
    deployments: async () => (app: string) =>
      releaseDirs.filter((directory) => directory.startsWith(`/deploy/${app}-`)),
    locks: { holder: async (key: string) => (locked.includes(key) ? { node: 'n2' } : undefined) },
    leave: async (app: string) => {
      if (failing.includes(app)) throw new CoveyError('unavailable', `cannot leave ${app}`);
      left.push(app);
    },
    // These tests do not cover the update of balanced services.
    follow: async () => undefined,
    logger: createLogger({ level: 'warn' }, { write: (line) => warnings.push(JSON.parse(line).msg) }),
  });
  return { left, warnings };
}

describe.concurrent('the cleanup of leftovers on a node', () => {
  it.each<[string, ClusterView, Parameters<typeof runCleanup>[1], string[]]>([
    [
      "removes the containers of another master's app",
      view({ name: 'a_m.1', master: 'n2' }),
      { projects: ['am1'] },
      ['a_m.1'],
    ],
    [
      "removes the live volumes of another master's app",
      view({ name: 'a_m.1', master: 'n2', volumes: ['am1_data'] }),
      { live: ['am1_data'] },
      ['a_m.1'],
    ],
    [
      "keeps a volume that one of the node's own apps also uses",
      view(
        { name: 'a_m.1', master: 'n2', volumes: ['data'] },
        { name: 'b_m.1', master: 'n1', volumes: ['data'] },
      ),
      { live: ['data'], projects: ['bm1'], state: 'running' },
      [],
    ],
    [
      'keeps the release that a future replica is receiving',
      view({ name: 'a_m.1', master: 'n2' }),
      { releaseDirs: ['/deploy/a_m.1-now'], locked: ['lock/replica-copy/n1/a_m.1'] },
      [],
    ],
    [
      'removes the old containers of a future replica',
      view({ name: 'a_m.1', master: 'n2' }),
      { projects: ['am1'], locked: ['lock/replica-copy/n1/a_m.1'] },
      ['a_m.1'],
    ],
    [
      "removes the directories of another master's app",
      view({ name: 'a_m.1', master: 'n2' }),
      { releaseDirs: ['/deploy/a_m.1-old'] },
      ['a_m.1'],
    ],
    [
      "keeps a replica's only directory, of any release",
      view({ name: 'a_m.1', master: 'n2', slave: 'n1' }, { name: 'b_m.1', master: 'n2', slave: 'n1' }),
      { releaseDirs: ['/deploy/a_m.1-now', '/deploy/b_m.1-old'] },
      [],
    ],
    [
      "removes a replica's old directories if it has the current one",
      view({ name: 'a_m.1', master: 'n2', slave: 'n1' }),
      { releaseDirs: ['/deploy/a_m.1-now', '/deploy/a_m.1-old'] },
      ['a_m.1'],
    ],
    [
      'keeps balanced services and their directories, of any release',
      view({ name: 'a_m.1', master: 'n2', balanced }),
      { projects: ['am1'], releaseDirs: ['/deploy/a_m.1-now', '/deploy/a_m.1-old'] },
      [],
    ],
    [
      'removes services that are not balanced from an additional node',
      view({ name: 'a_m.1', master: 'n2', balanced }, { name: 'b_m.1', master: 'n2', balanced }),
      { projects: ['am1'], service: 'db' },
      ['a_m.1'],
    ],
    [
      "keeps the node's own app",
      view({ name: 'a_m.1', master: 'n1' }),
      { projects: ['am1'], state: 'running' },
      [],
    ],
    [
      'does nothing if no part of the app is on the node',
      view({ name: 'a_m.1', master: 'n2' }),
      { projects: ['b'] },
      [],
    ],
    [
      'skips an app with a legacy record',
      view({ name: 'a_m.1', master: 'n2', commit: undefined }),
      { projects: ['am1'] },
      [],
    ],
    [
      'skips an app that an operation has locked',
      view({ name: 'a_m.1', master: 'n2' }, { name: 'b_m.1', master: 'n2' }),
      { projects: ['am1', 'bm1'], locked: ['lock/app/a_m.1'] },
      ['b_m.1'],
    ],
  ])('%s', async (_, clusterView, node, expected) => {
    expect(await runCleanup(clusterView, node)).toEqual({ left: expected, warnings: [] });
  });

  it('keeps the current release and logs a warning if the master was edited manually', async () => {
    const clusterView = view({ name: 'a_m.1', master: 'n2', volumes: ['am1_data'] });
    const local = { projects: ['am1'], live: ['am1_data'], workingDir: '/deploy/a_m.1-now' };
    const { left, warnings } = await runCleanup(clusterView, local);
    expect(left).toEqual([]);
    expect(warnings).toEqual([expect.stringContaining('its record names n2 as the master, but')]);
  });

  it('logs an app that fails and continues with the others', async () => {
    const clusterView = view({ name: 'a_m.1', master: 'n2' }, { name: 'b_m.1', master: 'n2' });
    const { left, warnings } = await runCleanup(clusterView, {
      projects: ['am1', 'bm1'],
      failing: ['a_m.1'],
    });
    expect(left).toEqual(['b_m.1']);
    expect(warnings).toEqual([expect.stringContaining('cannot leave a_m.1')]);
  });
});
