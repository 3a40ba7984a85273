import { expect, test } from 'vitest';
import type { DisputedRecord } from '../../../src/generated/covey/v1/DisputedRecord.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const commit = 'a'.repeat(40);
const conflicts: DisputedRecord[] = [
  { app: 'blog', known: { master: 'node2' }, consul: null },
  {
    app: 'shop',
    known: { master: 'node2', slave: 'node1', commit, deployDate: '2026-03-02T100000.000000' },
    consul: { master: 'node1', commit },
  },
];

/** Starts a peer that has these conflicts and records the requests to resolve them. */
async function startRecordsPeer(records = conflicts) {
  const requests: unknown[] = [];
  const served = await startFakePeer({
    Records: async () => ({ records }),
    SettleRecords: async ({ apps, accept }) => {
      requests.push({ apps, accept });
      return { records: records.filter(({ app = '' }) => apps.includes(app)) };
    },
  });
  return {
    requests,
    run: (...args: string[]) => covey(['cluster', 'records', ...args, ...peerArgs(served)]),
  };
}

test('lists the conflicts, and exits with 1 only if there are any', async () => {
  const { run } = await startRecordsPeer();
  const { stdout, exitCode } = await run();
  expect([exitCode, ...stdout.split('\n')]).toEqual([
    1,
    'APP   COUNTS                                                IN CONSUL',
    'blog  node2                                                 no record',
    'shop  node2, replica node1, aaaaaaaa, 2026-03-02T10:00:00Z  node1, aaaaaaaa',
  ]);
  expect(JSON.parse((await run('--json')).stdout).records).toMatchObject(conflicts);
  const withoutConflicts = await (await startRecordsPeer([])).run();
  expect([withoutConflicts.exitCode, withoutConflicts.stdout]).toEqual([0, 'No record conflicts.']);
});

test('resolves nothing without confirmation, and then only the listed or named apps', async () => {
  const { requests, run } = await startRecordsPeer();
  expect(await run('restore')).toMatchObject({ exitCode: 65, stderr: expect.stringContaining('--yes') });
  const { stdout } = await run('accept', '--plan');
  expect(stdout).toContain(
    'shop: The app will run on node1 with the data on that node. node2 will remove its copy',
  );
  expect(stdout).toContain('blog: covey will stop managing the app');
  expect(requests).toEqual([]);
  expect(await run('restore', '--yes')).toMatchObject({
    exitCode: 0,
    stdout: 'blog: record restored\nshop: record restored',
  });
  expect(await run('accept', 'shop', '--yes')).toMatchObject({ exitCode: 0, stdout: 'shop: accepted' });
  expect(requests).toEqual([
    { apps: ['blog', 'shop'], accept: false },
    { apps: ['shop'], accept: true },
  ]);
});
