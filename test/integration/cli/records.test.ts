import { expect, test } from 'vitest';
import type { DisputedRecord } from '../../../src/generated/covey/v1/DisputedRecord.ts';
import { at, covey, start, useCertificates } from './runs.ts';

useCertificates();

const commit = 'a'.repeat(40);
const disputed: DisputedRecord[] = [
  { app: 'blog', known: { master: 'node2' }, consul: null },
  {
    app: 'shop',
    known: { master: 'node2', slave: 'node1', commit, deployDate: '2026-03-02T100000.000000' },
    consul: { master: 'node1', commit },
  },
];

/** A peer that knows these, and what it was asked to settle. */
async function peer(records = disputed) {
  const asked: unknown[] = [];
  const served = await start({
    Records: async () => ({ records }),
    SettleRecords: async ({ apps, accept }) => {
      asked.push({ apps, accept });
      return { records: records.filter(({ app = '' }) => apps.includes(app)) };
    },
  });
  return { asked, run: (...args: string[]) => covey(['records', ...args, ...at(served)]) };
}

test('shows what is to be settled, and tells by its status whether anything is', async () => {
  const { run } = await peer();
  const { stdout, exitCode } = await run();
  expect([exitCode, ...stdout.split('\n')]).toEqual([
    1,
    'APP   COUNTS                                              IN CONSUL',
    'blog  node2                                               no record',
    'shop  node2, slave node1, aaaaaaaa, 2026-03-02T10:00:00Z  node1, aaaaaaaa',
  ]);
  expect(JSON.parse((await run('--json')).stdout).records).toMatchObject(disputed);
  const well = await (await peer([])).run();
  expect([well.exitCode, well.stdout]).toEqual([0, 'No record conflicts.']);
});

test('settles nothing without a yes, and then just what was shown or named', async () => {
  const { asked, run } = await peer();
  expect(await run('restore')).toMatchObject({ exitCode: 65, stderr: expect.stringContaining('--yes') });
  const { stdout } = await run('accept', '--plan');
  expect(stdout).toContain(
    'shop: The app will run on node1 with the data on that node. node2 will remove its copy',
  );
  expect(stdout).toContain('blog: covey will stop managing the app');
  expect(asked).toEqual([]);
  expect(await run('restore', '--yes')).toMatchObject({
    exitCode: 0,
    stdout: 'blog: record restored\nshop: record restored',
  });
  expect(await run('accept', 'shop', '--yes')).toMatchObject({ exitCode: 0, stdout: 'shop: accepted' });
  expect(asked).toEqual([
    { apps: ['blog', 'shop'], accept: false },
    { apps: ['shop'], accept: true },
  ]);
});
