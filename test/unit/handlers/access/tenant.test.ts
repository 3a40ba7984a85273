import { describe, expect, test } from 'vitest';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { callBy, foreign, guarded, own } from '../../../support/tenants.ts';

const [bank, blog] = foreign;
const ask = async (name: string, answer: unknown, request: object = {}) => {
  const peer = guarded({ [name]: answer });
  return { seen: await callBy('agency', peer, name, request), called: peer.called };
};

describe('a tenant sees', () => {
  test('its apps, and of nodes whether they are there', async () => {
    const { seen } = await ask('Apps', {
      apps: [{ name: own, master: 'n1', owner: 'agency' }, { name: bank }, { name: blog }],
    });
    expect(seen).toEqual([{ apps: [{ name: own, master: 'n1' }] }]);
    const node = { state: 'alive', silent: false, address: '10.9.8.1', version: '1.2.3', load: { load: 1 } };
    const nodes = ['n1', 'n2'].map((name) => ({ name, ...node, masters: 9, slaves: 8, servicesOf: 7 }));
    expect((await ask('Nodes', { nodes })).seen).toEqual([
      {
        nodes: [
          { name: 'n1', state: 'alive', silent: false, masters: 1, slaves: 0 },
          { name: 'n2', state: 'alive', silent: false, masters: 0, slaves: 1 },
        ],
      },
    ]);
  });

  test('of the status what is about its apps', async () => {
    const each = (part: object) => [own, bank].map((app) => ({ app, ...part }));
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
    };
    const one = (part: object) => [{ app: own, ...part }];
    expect((await ask('Status', reply)).seen).toEqual([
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
      },
    ]);
  });

  test('as it happens what becomes of its apps and of nodes', async () => {
    const happened = [
      { kind: 'watch.begun', node: 'n1', text: 'n1 is streaming cluster events' },
      {
        kind: 'container.died',
        app: own,
        node: 'n1',
        text: `${own}: web died`,
        details: { state: 'exited' },
      },
      { kind: 'container.died', app: bank, node: 'n1', text: `${bank}: web died` },
      { kind: 'node.joined', node: 'n3', text: 'n3 (10.9.8.2) has joined', details: { address: '10.9.8.2' } },
      { kind: 'node.version', node: 'n3', text: 'n3 runs 1.2.3' },
      { kind: 'maintenance.on', app: 'swarm/x', text: 'swarm/x is in maintenance' },
    ];
    const { seen } = await ask('Watch', happened, { app: '' });
    expect(seen).toEqual([
      happened[0],
      happened[1],
      { kind: 'node.joined', node: 'n3', text: 'n3 (n2) has joined', details: {} },
    ]);
  });

  test('the newest of its own history, however much was done to others since', async () => {
    const operations = Array.from({ length: 50 }, (_, id) => ({ id: `${id}`, app: id < 30 ? own : bank }));
    const { seen, called } = await ask('History', { operations }, { app: '', limit: 3 });
    expect(called).toMatchObject([{ request: { limit: 1_000 } }]);
    expect(seen).toMatchObject([{ operations: [{ id: '27' }, { id: '28' }, { id: '29' }] }]);
    // What is refused to all is refused to a tenant.
    expect((await ask('History', {}, { app: '', limit: -1 })).called).toMatchObject([
      { request: { limit: -1 } },
    ]);
    const events = [{ apps: [own] }, { apps: [own, bank] }, { apps: [] }];
    expect((await ask('Events', { events, enabled: true }, { limit: 0 })).seen).toEqual([
      { events: [{ apps: [own] }], enabled: true },
    ]);
  });

  test('of the proxies the Caddyfile of its app', async () => {
    const files = ['haproxy.cfg', 'domains.map', 'Caddyfile'].map((name) => ({ name, text: 'x' }));
    const shown = { node: 'n1', files: [{ name: 'Caddyfile', text: 'x' }], refused: [] };
    for (const differs of [false, true]) {
      const { seen } = await ask('Render', { node: 'n1', files, refused: [], differs }, { app: own });
      expect(seen).toEqual([{ ...shown, differs }]);
    }
    const others = { node: 'n1', files: files.slice(0, 2), refused: [{ app: bank }], differs: true };
    expect((await ask('Render', others, { app: own })).seen).toEqual([
      { node: 'n1', files: [], refused: [], differs: false },
    ]);
  });
});

const deploy = (more: object = {}) => ({
  repo: 'https://git.example.com/agency/blog',
  branch: 'master',
  master: 'n1',
  slave: '',
  fromReplica: false,
  sameCommit: false,
  ...more,
});

describe('before anything begins it is refused', () => {
  test.each([
    [
      { repo: 'https://git.example.com/rival/x' },
      'agency may not deploy from https://git.example.com/rival/x. Allowed repositories: git.example.com/agency/*.',
      '--repo',
    ],
    [{ master: 'n3' }, 'agency may not use the node n3. Allowed nodes: n1, n2.', '--node'],
    [{ slave: 'n3' }, 'agency may not use the node n3. Allowed nodes: n1, n2.', '--node'],
  ])('to deploy with %o', async (more, message, flag) => {
    for (const [name, request] of [
      ['Deploy', deploy(more)],
      ['Plan', { deploy: deploy(more) }],
    ] as const) {
      const peer = guarded();
      const hint = expect.stringContaining(`covey user set agency ${flag}`);
      await expect(callBy('agency', peer, name, request)).rejects.toMatchObject({
        code: 'denied',
        message,
        hint,
      });
      expect(peer.called).toEqual([]);
    }
  });

  test('to look into the folder of a release, which has more than its repository', async () => {
    const peer = guarded();
    await expect(callBy('agency', peer, 'Files', { app: own, release: true })).rejects.toMatchObject({
      code: 'denied',
      message: 'agency may not read files from release directories.',
    });
    expect(peer.called).toEqual([]);
  });

  test('to have more apps than it may, and not to deploy one again', async () => {
    const peer = guarded({}, { more: 1 });
    await expect(callBy('agency', peer, 'Deploy', deploy())).rejects.toThrow(
      'agency has reached the app limit: 2 of 2 in use.',
    );
    await callBy('agency', peer, 'Deploy', deploy({ repo: 'https://git.example.com/agency/shop' }));
    expect(peer.called).toHaveLength(1);
  });

  test.each(['Clone', 'Restore'])('by %s to write to a volume of others', async (name) => {
    const peer = guarded();
    const request = { app: own, to: 'bankmaster22222_data' };
    await expect(callBy('agency', peer, name, request)).rejects.toThrow('may not write to the volume');
    await callBy('agency', peer, name, { app: own, to: 'shopmaster11111_copy' });
    expect(peer.called).toHaveLength(1);
  });

  test('to restore from a backup, which may be of whoever had the name before', async () => {
    const peer = guarded();
    const asked = callBy('agency', peer, 'Restore', { app: own, fromBackup: true });
    await expect(asked).rejects.toThrow('agency may not restore from backups.');
    expect(peer.called).toEqual([]);
  });

  test('to migrate where either app is somebody else’s', async () => {
    const [mine, other] = [own, bank].map((name) => ({ name, repo: '', branch: '' }));
    for (const [source, target] of [
      [mine, other],
      [other, mine],
    ]) {
      const peer = guarded();
      const asked = callBy('agency', peer, 'Migrate', { source, target });
      await expect(asked).rejects.toThrow(`There is no app ${bank}.`);
      expect(peer.called).toEqual([]);
    }
  });
});

describe.each(['Secrets', 'SetSecret', 'RemoveSecret'])('by %s a tenant reaches', (name) => {
  const repo = 'https://git.example.com/agency';
  const nothing = { app: '', repo: '', branch: '' };
  test.each([
    ['an app of his', { app: own }],
    ['one that he could deploy', { repo: `${repo}/new`, branch: 'master' }],
  ])('%s', async (_, request) => {
    const peer = guarded();
    await callBy('agency', peer, name, { ...nothing, ...request });
    expect(peer.called).toHaveLength(1);
  });
  test.each([
    ['an app of somebody else', { app: bank }, 'not-found'],
    ['its repository', { repo: 'https://git.example.com/rival/bank', branch: 'master' }, 'conflict'],
    [
      'its repository beside an app of his',
      { app: own, repo: 'https://git.example.com/rival/bank', branch: 'master' },
      'conflict',
    ],
    [
      'a repository that he may not deploy from beside an app of his',
      { app: own, repo: 'https://git.example.com/rival/new', branch: 'master' },
      'denied',
    ],
    ['nothing', {}, 'invalid'],
  ])('not %s', async (_, request, code) => {
    const peer = guarded();
    const asked = callBy('agency', peer, name, { ...nothing, ...request });
    await expect(asked).rejects.toMatchObject({ code });
    expect(peer.called).toEqual([]);
  });
});

test('what somebody else has deployed is taken, and no more is told', async () => {
  const peer = guarded();
  const request = deploy({ repo: 'https://git.example.com/rival/bank' });
  await expect(callBy('agency', peer, 'Deploy', request)).rejects.toMatchObject({
    code: 'conflict',
    message: 'https://git.example.com/rival/bank (master) is already deployed by another user.',
  });
  await expect(callBy('agency', peer, 'App', { app: '' })).rejects.toThrow('No app was specified.');
});

test.each([
  ['app/new_master.2812e', 'no record'],
  ['covey/left/newmaster2812e', 'rival'],
])('what %s keeps is taken as well', async (key, value) => {
  const request = { app: '', repo: 'https://git.example.com/agency/new', branch: 'master' };
  for (const name of ['Deploy', 'Secrets']) {
    const peer = guarded({}, { keys: { [key]: value } });
    await expect(callBy('agency', peer, name, { ...deploy(), ...request })).rejects.toMatchObject({
      code: 'conflict',
      message: 'The app name new_master.2812e is already taken.',
    });
    expect(peer.called).toEqual([]);
  }
});

test('an app of somebody else is like one that does not exist', async () => {
  const answers = await Promise.all(
    [bank, 'nothing_master.22222'].map((app) =>
      callBy('agency', guarded(), 'App', { app }).catch((thrown: CoveyError) => ({
        code: thrown.code,
        message: thrown.message.replace(app, 'APP'),
        hint: thrown.hint,
      })),
    ),
  );
  expect(answers[0]).toEqual({
    code: 'not-found',
    message: 'There is no app APP.',
    hint: expect.any(String),
  });
  expect(answers[1]).toEqual(answers[0]);
});

test('an error tells that something is taken, not by whom; and what was asked is told again', async () => {
  const clash = new CoveyError('conflict', `The domain a.example belongs to ${bank} on 10.9.8.1.`, {
    hint: `Take it out of ${bank}, or of bankmaster22222-web-1.`,
  });
  await expect(callBy('agency', guarded({ Deploy: clash }), 'Deploy', deploy())).rejects.toMatchObject({
    message: 'The domain a.example belongs to another app on n1.',
    hint: 'Take it out of another app, or of another app.',
  });
  const container = 'bankmaster22222-web-1';
  const missing = new CoveyError('not-found', `${own} has no container ${container}.`);
  const asked = callBy('agency', guarded({ Logs: missing }), 'Logs', { app: own, container });
  await expect(asked).rejects.toThrow(`${own} has no container ${container}.`);
});

test('who may only look sees no passwords', async () => {
  const apps = [{ name: own, repo: 'https://anna:secret@git.example.com/x' }];
  const seen = async (who: string) =>
    JSON.stringify(await callBy(who, guarded({ Apps: { apps } }), 'Apps', {}));
  expect(await seen('viewer')).not.toContain('secret');
  expect(await seen('operator')).toContain('secret');
});
