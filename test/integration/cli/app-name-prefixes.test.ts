import { expect, test } from 'vitest';
import { covey, peerArgs, plan, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const apps = [
  { name: 'wordpress_master.e3761', master: 'node1', repo: 'https://h/wordpress', branch: 'master' },
  { name: 'shop_master.ddb14' },
  { name: 'shop_qualif.4f94d' },
  { name: 'guestbook-my3ynqjp_master.4b85b' },
  { name: 'wordpress-old_master.11111' },
];

/** Starts a peer that records which apps the commands request. */
async function startRecordingPeer() {
  const requested: string[] = [];
  const served = await startFakePeer({
    Apps: async () => ({ apps }),
    async *Logs({ app }) {
      requested.push(app);
      yield { line: Buffer.from('hello'), service: 'web' };
    },
    async *Snapshot({ app }) {
      requested.push(app);
      yield { plan };
    },
    async *Migrate({ source, target }) {
      requested.push(source?.name ?? '', target?.name ?? '');
      yield { plan };
    },
    History: async ({ app }) => {
      if (app !== '') requested.push(app);
      return {};
    },
  });
  return { requested, run: (...args: string[]) => covey([...args, ...peerArgs(served)]) };
}

test.each([
  [['logs', 'wordpress'], ['wordpress_master.e3761']],
  [['logs', 'guestbook'], ['guestbook-my3ynqjp_master.4b85b']],
  [['app', 'history', 'guest'], ['guestbook-my3ynqjp_master.4b85b']],
  [['logs', 'shop_qualif'], ['shop_qualif.4f94d']],
  [['snapshot', 'create', 'wordpress', '--plan'], ['wordpress_master.e3761']],
  [
    ['app', 'migrate', 'shop_master', 'shop_qualif', '--plan'],
    ['shop_master.ddb14', 'shop_qualif.4f94d'],
  ],
  // An unknown name is passed on, because it may belong to a destroyed app.
  [['app', 'history', 'blog'], ['blog']],
])('covey %j resolves to %j', async (args, names) => {
  const { requested, run } = await startRecordingPeer();
  expect(await run(...args)).toMatchObject({ exitCode: 0 });
  expect(requested).toEqual(names);
});

test.each([
  [['logs', 'press'], 'press', 'wordpress, wordpress-old'],
  // A command that changes an app needs the complete name of its repository.
  [['snapshot', 'restore', 'guestbook', '--yes'], 'guestbook', 'guestbook-my3ynqjp'],
  [
    ['move', 'wrodpress', '--to', 'node2'],
    'wrodpress',
    'wordpress, shop_master, shop_qualif, guestbook-my3ynqjp, wordpress-old',
  ],
])('covey %j fails and suggests app names', async (args, typed, names) => {
  const { requested, run } = await startRecordingPeer();
  expect(await run(...args)).toMatchObject({
    exitCode: 66,
    stderr: `covey: There is no app ${typed}.\nCheck the name against these apps: ${names}.`,
  });
  expect(requested).toEqual([]);
});

test('an ambiguous name is an error that lists the full names', async () => {
  const { requested, run } = await startRecordingPeer();
  expect(await run('logs', 'shop')).toMatchObject({
    exitCode: 66,
    stderr:
      'covey: The name "shop" matches more than one app.\nUse one of these names: `shop_master.ddb14`, `shop_qualif.4f94d`.',
  });
  expect(requested).toEqual([]);
});
