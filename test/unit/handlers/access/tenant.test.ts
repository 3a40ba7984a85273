import { describe, expect, test } from 'vitest';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { callAs, foreignApps, guardedCluster, ownApp } from '../../../support/tenants.ts';

const [bank, blog] = foreignApps;
const asTenant = async (name: string, response: unknown, request: object = {}) => {
  const peer = guardedCluster({ [name]: response });
  return { seen: await callAs('agency', peer, name, request), called: peer.called };
};

describe('a tenant sees', () => {
  test('only their own apps, and only the state of nodes', async () => {
    const { seen } = await asTenant('Apps', {
      apps: [{ name: ownApp, master: 'n1', owner: 'agency' }, { name: bank }, { name: blog }],
    });
    expect(seen).toEqual([{ apps: [{ name: ownApp, master: 'n1' }] }]);
    const node = { state: 'alive', silent: false, address: '10.9.8.1', version: '1.2.3', load: { load: 1 } };
    const nodes = ['n1', 'n2'].map((name) => ({ name, ...node, masters: 9, slaves: 8, servicesOf: 7 }));
    expect((await asTenant('Nodes', { nodes })).seen).toEqual([
      {
        nodes: [
          { name: 'n1', state: 'alive', silent: false, masters: 1, slaves: 0 },
          { name: 'n2', state: 'alive', silent: false, masters: 0, slaves: 1 },
        ],
      },
    ]);
  });

  test('only the parts of the status that concern their apps', async () => {
    const each = (part: object) => [ownApp, bank].map((app) => ({ app, ...part }));
    const reply = {
      nodes: [
        {
          name: 'n1',
          reachable: true,
          version: '1',
          generation: 7,
          error: 'x',
          findings: [{}],
          reach: [{}],
          containers: each({ name: 'web' }),
          quarantines: each({ part: 'caddy' }),
          volumes: each({ live: true }),
          lacking: each({ error: 'no registry' }),
        },
      ],
      details: each({ kind: 'service', severity: 'error', message: 'It is down.' }),
      balanced: each({ node: 'n1' }),
      failoverTests: each({ node: 'n2' }),
      backedUpAt: { [ownApp]: 1, [bank]: 2 },
    };
    const one = (part: object) => [{ app: ownApp, ...part }];
    expect((await asTenant('Status', reply)).seen).toEqual([
      {
        nodes: [
          {
            name: 'n1',
            reachable: true,
            containers: one({ name: 'web' }),
            quarantines: one({ part: 'caddy' }),
            volumes: one({ live: true }),
            lacking: one({ error: 'no registry' }),
          },
        ],
        details: one({ kind: 'service', severity: 'error', message: 'It is down.' }),
        problems: ['It is down.'],
        kinds: ['service'],
        notices: [],
        balanced: one({ node: 'n1' }),
        failoverTests: one({ node: 'n2' }),
        backedUpAt: { [ownApp]: 1 },
      },
    ]);
  });

  test('only the cluster events about their apps and about the availability of nodes', async () => {
    const clusterEvents = [
      { kind: 'watch.begun', node: 'n1', text: 'n1 is streaming cluster events' },
      {
        kind: 'container.died',
        app: ownApp,
        node: 'n1',
        text: `${ownApp}: web died`,
        details: { state: 'exited' },
      },
      { kind: 'container.died', app: bank, node: 'n1', text: `${bank}: web died` },
      { kind: 'node.joined', node: 'n3', text: 'n3 (10.9.8.2) has joined', details: { address: '10.9.8.2' } },
      { kind: 'node.version', node: 'n3', text: 'n3 runs 1.2.3' },
      { kind: 'maintenance.on', app: 'swarm/x', text: 'swarm/x is in maintenance' },
    ];
    const { seen } = await asTenant('Watch', clusterEvents, { app: '' });
    expect(seen).toEqual([
      clusterEvents[0],
      clusterEvents[1],
      { kind: 'node.joined', node: 'n3', text: 'n3 (n2) has joined', details: {} },
    ]);
  });

  test('the newest entries of their own history, even if other apps have many newer ones', async () => {
    const operations = Array.from({ length: 50 }, (_, id) => ({ id: `${id}`, app: id < 30 ? ownApp : bank }));
    const { seen, called } = await asTenant('History', { operations }, { app: '', limit: 3 });
    expect(called).toMatchObject([{ request: { limit: 1_000 } }]);
    expect(seen).toMatchObject([{ operations: [{ id: '27' }, { id: '28' }, { id: '29' }] }]);
    // An invalid limit is passed on unchanged, so that the handler rejects it as for any caller.
    expect((await asTenant('History', {}, { app: '', limit: -1 })).called).toMatchObject([
      { request: { limit: -1 } },
    ]);
    const events = [{ apps: [ownApp] }, { apps: [ownApp, bank] }, { apps: [] }];
    expect((await asTenant('Events', { events, enabled: true }, { limit: 0 })).seen).toEqual([
      { events: [{ apps: [ownApp] }], enabled: true },
    ]);
  });

  test("only their app's Caddyfile in the rendered proxy configuration", async () => {
    const files = ['haproxy.cfg', 'domains.map', 'Caddyfile'].map((name) => ({ name, text: 'x' }));
    const shown = { node: 'n1', files: [{ name: 'Caddyfile', text: 'x' }], refused: [] };
    for (const differs of [false, true]) {
      const { seen } = await asTenant('Render', { node: 'n1', files, refused: [], differs }, { app: ownApp });
      expect(seen).toEqual([{ ...shown, differs }]);
    }
    const others = { node: 'n1', files: files.slice(0, 2), refused: [{ app: bank }], differs: true };
    expect((await asTenant('Render', others, { app: ownApp })).seen).toEqual([
      { node: 'n1', files: [], refused: [], differs: false },
    ]);
  });
});

const deploy = (overrides: object = {}) => ({
  repo: 'https://git.example.com/agency/blog',
  branch: 'master',
  master: 'n1',
  slave: '',
  fromReplica: false,
  sameCommit: false,
  ...overrides,
});

describe("the guard rejects, before the handler runs, a tenant's request", () => {
  test.each([
    [
      { repo: 'https://git.example.com/rival/x' },
      'agency may not deploy from https://git.example.com/rival/x. Allowed repositories: git.example.com/agency/*.',
      '--repo',
    ],
    [{ master: 'n3' }, 'agency may not use the node n3. Allowed nodes: n1, n2.', '--node'],
    [{ slave: 'n3' }, 'agency may not use the node n3. Allowed nodes: n1, n2.', '--node'],
  ])('to deploy with %o', async (overrides, message, flag) => {
    for (const [name, request] of [
      ['Deploy', deploy(overrides)],
      ['Plan', { deploy: deploy(overrides) }],
    ] as const) {
      const peer = guardedCluster();
      const hint = expect.stringContaining(`covey user set agency ${flag}`);
      await expect(callAs('agency', peer, name, request)).rejects.toMatchObject({
        code: 'denied',
        message,
        hint,
      });
      expect(peer.called).toEqual([]);
    }
  });

  test('to read a release directory, which contains more than the repository', async () => {
    const peer = guardedCluster();
    await expect(callAs('agency', peer, 'Files', { app: ownApp, release: true })).rejects.toMatchObject({
      code: 'denied',
      message: 'agency may not read files from release directories.',
    });
    expect(peer.called).toEqual([]);
  });

  test('to exceed the app limit, but allows a redeploy at the limit', async () => {
    const peer = guardedCluster({}, { more: 1 });
    await expect(callAs('agency', peer, 'Deploy', deploy())).rejects.toThrow(
      'agency has reached the app limit: 2 of 2 in use.',
    );
    await callAs('agency', peer, 'Deploy', deploy({ repo: 'https://git.example.com/agency/shop' }));
    expect(peer.called).toHaveLength(1);
  });

  test.each(['Clone', 'Restore'])("to write to another app's volume with %s", async (name) => {
    const peer = guardedCluster();
    const request = { app: ownApp, to: 'bankmaster22222_data' };
    await expect(callAs('agency', peer, name, request)).rejects.toThrow('may not write to the volume');
    await callAs('agency', peer, name, { app: ownApp, to: 'shopmaster11111_copy' });
    expect(peer.called).toHaveLength(1);
  });

  test('to restore from a backup, which may belong to a previous owner of the name', async () => {
    const peer = guardedCluster();
    const result = callAs('agency', peer, 'Restore', { app: ownApp, fromBackup: true });
    await expect(result).rejects.toThrow('agency may not restore from backups.');
    expect(peer.called).toEqual([]);
  });

  test('to migrate if either app belongs to another user', async () => {
    const [mine, other] = [ownApp, bank].map((name) => ({ name, repo: '', branch: '' }));
    for (const [source, target] of [
      [mine, other],
      [other, mine],
    ]) {
      const peer = guardedCluster();
      const result = callAs('agency', peer, 'Migrate', { source, target });
      await expect(result).rejects.toThrow(`There is no app ${bank}.`);
      expect(peer.called).toEqual([]);
    }
  });
});

describe.each(['Secrets', 'SetSecret', 'RemoveSecret'])('%s by a tenant', (name) => {
  const repo = 'https://git.example.com/agency';
  const emptyRequest = { app: '', repo: '', branch: '' };
  test.each([
    ['their own app', { app: ownApp }],
    ['an app that they may deploy', { repo: `${repo}/new`, branch: 'master' }],
  ])('is allowed for %s', async (_, request) => {
    const peer = guardedCluster();
    await callAs('agency', peer, name, { ...emptyRequest, ...request });
    expect(peer.called).toHaveLength(1);
  });
  test.each([
    ["another user's app", { app: bank }, 'not-found'],
    [
      "the repository of another user's app",
      { repo: 'https://git.example.com/rival/bank', branch: 'master' },
      'conflict',
    ],
    [
      "the repository of another user's app together with their own app",
      { app: ownApp, repo: 'https://git.example.com/rival/bank', branch: 'master' },
      'conflict',
    ],
    [
      'a forbidden repository together with their own app',
      { app: ownApp, repo: 'https://git.example.com/rival/new', branch: 'master' },
      'denied',
    ],
    ['an empty request', {}, 'invalid'],
  ])('is rejected for %s', async (_, request, code) => {
    const peer = guardedCluster();
    const result = callAs('agency', peer, name, { ...emptyRequest, ...request });
    await expect(result).rejects.toMatchObject({ code });
    expect(peer.called).toEqual([]);
  });
});

test("deploying another user's branch is a conflict that names no user, and an empty app name is invalid", async () => {
  const peer = guardedCluster();
  const request = deploy({ repo: 'https://git.example.com/rival/bank' });
  await expect(callAs('agency', peer, 'Deploy', request)).rejects.toMatchObject({
    code: 'conflict',
    message: 'https://git.example.com/rival/bank (master) is already deployed by another user.',
  });
  await expect(callAs('agency', peer, 'App', { app: '' })).rejects.toThrow('No app was specified.');
});

test.each([
  ['app/new_master.2812e', 'no record'],
  ['covey/left/newmaster2812e', 'rival'],
])('an app name is taken if the key %s exists', async (key, value) => {
  const request = { app: '', repo: 'https://git.example.com/agency/new', branch: 'master' };
  for (const name of ['Deploy', 'Secrets']) {
    const peer = guardedCluster({}, { keys: { [key]: value } });
    await expect(callAs('agency', peer, name, { ...deploy(), ...request })).rejects.toMatchObject({
      code: 'conflict',
      message: 'The app name new_master.2812e is already taken.',
    });
    expect(peer.called).toEqual([]);
  }
});

test("another user's app gives the same error as an app that does not exist", async () => {
  const errors = await Promise.all(
    [bank, 'nothing_master.22222'].map((app) =>
      callAs('agency', guardedCluster(), 'App', { app }).catch((thrown: CoveyError) => ({
        code: thrown.code,
        message: thrown.message.replace(app, 'APP'),
        hint: thrown.hint,
      })),
    ),
  );
  expect(errors[0]).toEqual({
    code: 'not-found',
    message: 'There is no app APP.',
    hint: expect.any(String),
  });
  expect(errors[1]).toEqual(errors[0]);
});

test("an error hides other apps' names, except those that the tenant has put in the request", async () => {
  const clash = new CoveyError('conflict', `The domain a.example belongs to ${bank} on 10.9.8.1.`, {
    hint: `Take it out of ${bank}, or of bankmaster22222-web-1.`,
  });
  await expect(callAs('agency', guardedCluster({ Deploy: clash }), 'Deploy', deploy())).rejects.toMatchObject(
    {
      message: 'The domain a.example belongs to another app on n1.',
      hint: 'Take it out of another app, or of another app.',
    },
  );
  const container = 'bankmaster22222-web-1';
  const missing = new CoveyError('not-found', `${ownApp} has no container ${container}.`);
  const result = callAs('agency', guardedCluster({ Logs: missing }), 'Logs', { app: ownApp, container });
  await expect(result).rejects.toThrow(`${ownApp} has no container ${container}.`);
});

test('a viewer does not see passwords in URLs, but an operator does', async () => {
  const apps = [{ name: ownApp, repo: 'https://anna:secret@git.example.com/x' }];
  const seen = async (role: string) =>
    JSON.stringify(await callAs(role, guardedCluster({ Apps: { apps } }), 'Apps', {}));
  expect(await seen('viewer')).not.toContain('secret');
  expect(await seen('operator')).toContain('secret');
});
