import { expect, it, vi } from 'vitest';
import type { KnownBackups } from '../../../../src/backups/last.ts';
import type { Proofs } from '../../../../src/backups/proofs.ts';
import { readApp, type View } from '../../../../src/cluster/view.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { proofs } from '../../../../src/peer/schedule/proofs.ts';
import { startSchedule } from '../../../support/schedule.ts';

const DAY = 86_400_000;
const app = (name: string, master: string) =>
  readApp(name, JSON.stringify({ repo_url: 'r', branch: 'b', master }), 1);
const view: View = {
  apps: [app('shop', 'node1'), app('blog', 'node1'), app('new', 'node1'), app('wiki', 'node2')],
  maintenance: new Set(),
  members: [],
};
const backedUp = { good: { at: 1, node: 'node1' } };
const last = new Map(['shop', 'blog', 'wiki'].map((name) => [name, backedUp]));
const good = (days: number): Proofs => ({
  good: { at: 1, when: Date.now() - days * DAY, took: 1, node: 'node2', found: '' },
});
const failed = (days: number): Proofs => ({
  failed: { tries: 1, when: Date.now() - days * DAY, error: 'it ended' },
});

function start(tried: Record<string, Proofs>, fails?: CoveyError) {
  const made: string[] = [];
  const known: KnownBackups = {
    every: 0,
    prove: 7 * DAY,
    since: 0,
    last,
    proofs: new Map(Object.entries(tried)),
  };
  const prove = async (name: string) => {
    made.push(name);
    if (fails && made.length === 1) throw fails;
  };
  const kind = proofs({ node: 'node1', known: () => known, prove, retry: { first: 10, longest: 20 } });
  return { ...startSchedule([kind], view), made };
}

it('proves the backups of the apps that run here and have one, one after the other', async () => {
  const { made } = start({ blog: good(8) });
  await vi.waitFor(() => expect(made).toEqual(['shop', 'blog']));
});

it('leaves those alone that were proven or have failed not long ago', async () => {
  const { made } = start({ blog: good(6), shop: failed(2) });
  await vi.waitFor(() => expect(made).toEqual(['shop']));
  expect(start({ blog: good(6), shop: failed(0.5) }).made).toEqual([]);
});

it('waits for its turn, and not as long as after a failure', async () => {
  const busy = start({ blog: good(6) }, new CoveyError('locked', 'another one is being proven'));
  await vi.waitFor(() => expect(busy.made).toEqual(['shop', 'shop']));
  const broken = start({ blog: good(6) }, new CoveyError('failed', 'it ended'));
  await vi.waitFor(() => expect(broken.said.join()).toContain('Cannot verify the newest backup: it ended'));
  expect(broken.made).toEqual(['shop']);
});

it.each([[undefined], [{ every: DAY, prove: 0, since: 0, last, proofs: new Map() }]])(
  'proves none without a schedule: %j',
  (known) => {
    expect(proofs({ node: 'node1', known: () => known, prove: async () => undefined }).jobs(view)).toEqual(
      [],
    );
  },
);
