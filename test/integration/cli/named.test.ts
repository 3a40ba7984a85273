import { expect, test } from 'vitest';
import { at, covey, plan, start, useCertificates } from './runs.ts';

useCertificates();

const apps = [
  { name: 'wordpress_master.e3761', master: 'node1', repo: 'https://h/wordpress', branch: 'master' },
  { name: 'shop_master.ddb14' },
  { name: 'shop_qualif.4f94d' },
  { name: 'guestbook-my3ynqjp_master.4b85b' },
  { name: 'wordpress-old_master.11111' },
];

/** A cluster that tells which app a command asks for. */
async function asking() {
  const asked: string[] = [];
  const served = await start({
    Apps: async () => ({ apps }),
    async *Logs({ app }) {
      asked.push(app);
      yield { line: Buffer.from('hello'), service: 'web' };
    },
    async *Snapshot({ app }) {
      asked.push(app);
      yield { plan };
    },
    async *Migrate({ source, target }) {
      asked.push(source?.name ?? '', target?.name ?? '');
      yield { plan };
    },
    History: async ({ app }) => {
      if (app !== '') asked.push(app);
      return {};
    },
  });
  return { asked, run: (...args: string[]) => covey([...args, ...at(served)]) };
}

test.each([
  [['logs', 'wordpress'], ['wordpress_master.e3761']],
  [['logs', 'guestbook'], ['guestbook-my3ynqjp_master.4b85b']],
  [['history', 'guest'], ['guestbook-my3ynqjp_master.4b85b']],
  [['logs', 'shop_qualif'], ['shop_qualif.4f94d']],
  [['snapshot', 'wordpress', '--plan'], ['wordpress_master.e3761']],
  [
    ['migrate', 'shop_master', 'shop_qualif', '--plan'],
    ['shop_master.ddb14', 'shop_qualif.4f94d'],
  ],
  // It may be the name of one that was destroyed.
  [['history', 'blog'], ['blog']],
])('covey %j is about %j', async (args, names) => {
  const { asked, run } = await asking();
  expect(await run(...args)).toMatchObject({ exitCode: 0 });
  expect(asked).toEqual(names);
});

test.each([
  [['logs', 'press'], 'press', 'wordpress, wordpress-old'],
  // A command that changes an app needs the complete name of its repository.
  [['restore', 'guestbook', '--yes'], 'guestbook', 'guestbook-my3ynqjp'],
  [
    ['move', 'wrodpress', '--to', 'node2'],
    'wrodpress',
    'wordpress, shop_master, shop_qualif, guestbook-my3ynqjp, wordpress-old',
  ],
])('covey %j names those that may be meant', async (args, typed, names) => {
  const { asked, run } = await asking();
  expect(await run(...args)).toMatchObject({
    exitCode: 66,
    stderr: `covey: There is no app ${typed}.\nCheck the name against these apps: ${names}.`,
  });
  expect(asked).toEqual([]);
});

test('an ambiguous name is an error that lists the full names', async () => {
  const { asked, run } = await asking();
  expect(await run('logs', 'shop')).toMatchObject({
    exitCode: 66,
    stderr:
      'covey: The name "shop" matches more than one app.\nUse one of these names: `shop_master.ddb14`, `shop_qualif.4f94d`.',
  });
  expect(asked).toEqual([]);
});
