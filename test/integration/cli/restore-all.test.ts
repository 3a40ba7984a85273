import { expect, test } from 'vitest';
import type { RestoreRequest__Output as RestoreRequest } from '../../../src/generated/covey/v1/RestoreRequest.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createWarning, warningProgress } from '../../../src/lib/warnings.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const backupTime = Date.UTC(2026, 2, 1, 9);
const earlier = Date.UTC(2026, 0, 31, 9);
const backup = (app: string, node: string) => ({
  app,
  node,
  at: backupTime,
  id: 'i',
  bytes: 2 ** 30,
  volumes: ['db'],
});

/**
 * Starts a new cluster of n1 and n2, on which `wiki` is already deployed. Restoring `blog` fails.
 */
async function startCluster(links: Record<string, string> = {}) {
  const requests: Pick<RestoreRequest, 'app' | 'master' | 'fromBackup' | 'at'>[] = [];
  const served = await startFakePeer({
    Apps: async () => ({ apps: [{ name: 'wiki', master: 'n2' }] }),
    Nodes: async () => ({
      nodes: [
        { name: 'n1', state: 'alive' },
        { name: 'n2', state: 'alive' },
        { name: 'n3', state: 'failed' },
      ],
    }),
    Backups: async ({ at }) => ({
      backups:
        at === '2026-02-01'
          ? [{ ...backup('shop', 'n2'), at: earlier }]
          : [backup('blog', 'n3'), backup('chat', 'lost'), backup('shop', 'n2'), backup('wiki', 'n1')],
    }),
    async *Restore({ app, master, fromBackup, at, planOnly }) {
      if (planOnly) {
        const subject = links[app];
        if (subject)
          yield warningProgress(app, createWarning('link-target-missing', { subject, message: 'Missing.' }));
        return;
      }
      requests.push({ app, master, fromBackup, at });
      if (app === 'blog') throw new CoveyError('failed', 'It does not build.');
      yield { outcome: { app, generation: 7 } };
    },
  });
  return { peer: peerArgs(served), requests };
}

test('restores all missing apps, even if one of them fails', async () => {
  const { peer, requests } = await startCluster();
  const { exitCode, stdout } = await covey(['backup', 'restore', '--all', '--yes', ...peer]);
  expect([exitCode, requests]).toEqual([
    1,
    [
      { app: 'blog', master: 'n1', fromBackup: true, at: '' },
      { app: 'chat', master: 'n1', fromBackup: true, at: '' },
      { app: 'shop', master: 'n2', fromBackup: true, at: '' },
    ],
  ]);
  expect(stdout).toMatch(/^APP +BACKUP OF +SIZE +TO\nblog +2026-03-01T09:00:00Z +1 GiB +n1\n/);
  expect(stdout).toContain('blog: It does not build.');
  expect(stdout).toMatch(/Restored 2 of 3 apps[.]$/);
});

test.each([
  [{ blog: 'shop', shop: 'chat' }, ['chat', 'shop', 'blog']],
  [{ blog: 'chat', chat: 'blog', shop: 'gone' }, ['chat', 'blog', 'shop']],
])('restores the targets of the links %j first', async (links, order) => {
  const { peer, requests } = await startCluster(links);
  await covey(['backup', 'restore', '--all', '--yes', ...peer]);
  expect(requests.map(({ app }) => app)).toEqual(order);
});

test('--plan lists the apps and restores nothing', async () => {
  const { peer, requests } = await startCluster();
  const args = ['backup', 'restore', '--all', '--plan', '--master', 'n2', '--json'];
  const { exitCode, stdout } = await covey([...args, ...peer]);
  expect([exitCode, requests]).toEqual([0, []]);
  const { coming } = JSON.parse(stdout) as { coming: { app: string; node: string }[] };
  expect(coming.map(({ app, node }) => `${app} ${node}`)).toEqual(['blog n2', 'chat n2', 'shop n2']);
});

test("--at selects the backup, and the plan shows that backup's time", async () => {
  const { peer, requests } = await startCluster();
  const args = ['backup', 'restore', '--all', '--at', '2026-02-01', '--yes'];
  const { stdout } = await covey([...args, ...peer]);
  expect(stdout).toMatch(/^APP +BACKUP OF +SIZE +TO\nshop +2026-01-31T09:00:00Z +1 GiB +n2\n/);
  expect(requests).toEqual([{ app: 'shop', master: 'n2', fromBackup: true, at: '2026-02-01' }]);
});

test('--consul restores the planned backup, and replaces differing entries only with --overwrite', async () => {
  const requests: { id: string; planOnly: boolean; overwrite: boolean }[] = [];
  const part = { kind: 'user', name: 'anna', differs: true, about: 'viewer' };
  const served = await startFakePeer({
    RestoreCluster: async ({ id, planOnly, overwrite }) => {
      requests.push({ id, planOnly, overwrite });
      const parts = [part, { ...part, name: 'bob', differs: false }, { kind: 'app', name: 'shop' }];
      return { id: 'abc', at: backupTime, node: 'n1', parts, warnings: planOnly ? [] : ['user bob stays'] };
    },
  });
  const restore = (...args: string[]) =>
    covey(['backup', 'restore', '--consul', '--yes', ...args, ...peerArgs(served)]);
  const { stdout } = await restore();
  expect(stdout).toMatch(/user +anna +stays +viewer\nuser +bob +will be restored +viewer\n/);
  expect(stdout).toContain('are not changed. Pass `--overwrite` to replace them.');
  expect(stdout).toMatch(/Restore them with `covey backup restore --all`:\n +shop\n/);
  expect(stdout).toMatch(/Restored the cluster data[.]\nuser bob stays$/);
  expect((await restore('--overwrite', '--plan')).stdout).toMatch(/user +anna +will be overwritten/);
  expect(requests).toEqual([
    { id: '', planOnly: true, overwrite: false },
    { id: 'abc', planOnly: false, overwrite: false },
    { id: '', planOnly: true, overwrite: true },
  ]);
});

test.each([
  [['backup', 'restore', 'shop', '--all'], 'specify exactly one of an app, `--all` and `--consul`'],
  [['backup', 'restore', 'shop', '--overwrite'], '`--overwrite` requires `--consul`'],
  [['backup', 'restore', '--all', '--to', 'x'], 'cannot be used with `--volume`, `--snapshot` or `--to`'],
])('%j is a usage error', async (args, text) => {
  const { exitCode, stderr } = await covey([...args, '--yes', '--peer', '127.0.0.1:9']);
  expect([exitCode, stderr]).toEqual([64, expect.stringContaining(text)]);
});
