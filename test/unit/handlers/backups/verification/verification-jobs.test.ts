import { expect, it, vi } from 'vitest';
import { type ClusterView, readApp } from '../../../../../src/cluster/view.ts';
import type { BackupState } from '../../../../../src/handlers/backups/backup-state.ts';
import { verificationJobs } from '../../../../../src/handlers/backups/verification/verification-jobs.ts';
import type { VerificationState } from '../../../../../src/handlers/backups/verification/verification-state.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { startSchedule } from '../../../../support/schedule.ts';

const DAY = 86_400_000;
const app = (name: string, master: string) =>
  readApp(name, JSON.stringify({ repo_url: 'r', branch: 'b', master }), 1);
const view: ClusterView = {
  apps: [app('shop', 'node1'), app('blog', 'node1'), app('new', 'node1'), app('wiki', 'node2')],
  maintenance: new Set(),
  members: [],
};
const backedUp = { good: { at: 1, node: 'node1' } };
const last = new Map(['shop', 'blog', 'wiki'].map((name) => [name, backedUp]));
const good = (days: number): VerificationState => ({
  good: { at: 1, when: Date.now() - days * DAY, took: 1, node: 'node2', found: '' },
});
const failed = (days: number): VerificationState => ({
  failed: { tries: 1, when: Date.now() - days * DAY, error: 'it ended' },
});

function start(verifications: Record<string, VerificationState>, fails?: CoveyError) {
  const verified: string[] = [];
  const backupState: BackupState = {
    every: 0,
    prove: 7 * DAY,
    since: 0,
    last,
    proofs: new Map(Object.entries(verifications)),
  };
  const verify = async (name: string) => {
    verified.push(name);
    if (fails && verified.length === 1) throw fails;
  };
  const kind = verificationJobs({
    node: 'node1',
    backupState: () => backupState,
    verify,
    retry: { first: 10, longest: 20 },
  });
  return { ...startSchedule([kind], view), verified };
}

it("verifies this master's apps that have a backup, one at a time", async () => {
  const { verified } = start({ blog: good(8) });
  await vi.waitFor(() => expect(verified).toEqual(['shop', 'blog']));
});

it('skips an app whose backup was verified or failed verification recently', async () => {
  const { verified } = start({ blog: good(6), shop: failed(2) });
  await vi.waitFor(() => expect(verified).toEqual(['shop']));
  expect(start({ blog: good(6), shop: failed(0.5) }).verified).toEqual([]);
});

it('retries soon if another verification is running, but not after a failure', async () => {
  const busy = start({ blog: good(6) }, new CoveyError('locked', 'another one is being proven'));
  await vi.waitFor(() => expect(busy.verified).toEqual(['shop', 'shop']));
  const broken = start({ blog: good(6) }, new CoveyError('failed', 'it ended'));
  await vi.waitFor(() =>
    expect(broken.logLines.join()).toContain('Cannot verify the newest backup: it ended'),
  );
  expect(broken.verified).toEqual(['shop']);
});

it.each([[undefined], [{ every: DAY, prove: 0, since: 0, last, proofs: new Map() }]])(
  'has no jobs without a verification schedule: %j',
  (backupState) => {
    expect(
      verificationJobs({ node: 'node1', backupState: () => backupState, verify: async () => undefined }).jobs(
        view,
      ),
    ).toEqual([]);
  },
);
