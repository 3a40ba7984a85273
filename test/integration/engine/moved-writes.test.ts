// The old master's part in the undo of a move, on a real store. The new master and the transfer are simulated.

import { readFile, writeFile } from 'node:fs/promises';
import { beforeEach, expect, it } from 'vitest';
import { movedWritesOf, takeBackStep } from '../../../src/engine/actions/moved-writes.ts';
import { returnMovedWrites } from '../../../src/engine/operations/moved-writes.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { snapshotSubvolume } from '../../../src/volumes/btrfs.ts';
import { subvolumeExists } from '../../../src/volumes/replace.ts';
import { pathOutsideStore, store, useStore } from '../../support/store-fixture.ts';
import { container } from '../../unit/peer/reconcile/loop-fixture.ts';

useStore();

const VOLUMES = ['db', 'files'];
const options = { signal: new AbortController().signal, report: () => undefined };
let sent: Record<string, string>;

const write = (volume: string, text: string) => writeFile(`${store.volumePath(volume)}/row`, text);
const rows = () => Promise.all(VOLUMES.map((volume) => readFile(`${store.volumePath(volume)}/row`, 'utf8')));
const copies = async () => (await store.snapshots()).filter(({ mark }) => mark === 'discarded');

beforeEach(async () => {
  for (const volume of [...VOLUMES, 'remote']) {
    await store.create(volume);
    await write(volume, volume === 'remote' ? 'moved' : 'before');
  }
  sent = await store.snapshotSet(VOLUMES);
});

interface Situation {
  /** The volumes that arrive before the transfer fails with `error`. */
  arriving?: string[];
  error?: CoveyError;
  startedAt?: Date;
  isStartPending?: boolean;
}

async function undo({ arriving = VOLUMES, error, startedAt = new Date(0), isStartPending }: Situation = {}) {
  const engine = { containers: async () => [container('shop-db-1', 'shop', { state: 'exited', startedAt })] };
  const steps: string[] = [];
  async function run({ id, action }) {
    steps.push(id);
    if (action.kind === 'take-back') return takeBackStep.run({ engine, store }, action, options);
    if (action.kind !== 'send') return;
    for (const path of arriving.map((volume) => store.snapshotPath(movedWritesOf(sent)[volume])))
      if (!(await subvolumeExists(path)))
        await snapshotSubvolume(store.volumePath('remote'), path, { readonly: true });
    if (error) throw error;
  }
  const journal = {
    results: () => new Map([['adopt@n2', {}]]),
    started: () => (isStartPending ? [{ node: 'n2', action: { kind: 'start' } }] : []),
  };
  const previous = { data: { snapshots: sent } };
  const action = {
    kind: 'stop',
    folder: pathOutsideStore('release'),
    project: 'shop',
    movesTo: 'n2',
    previous,
  };
  const remarks = await returnMovedWrites({ journal, performer: { run } }, { node: 'n1', action }, options);
  return { remarks: remarks.join('\n'), steps };
}

it("replaces all volumes, and only then removes the new master's copies", async () => {
  expect((await undo()).steps).toEqual(['send@n2', 'take-back@n1', 'drop@n2']);
  expect([await rows(), await copies()]).toEqual([['moved', 'moved'], []]);
});

it('does not overwrite later writes if the undo is repeated', async () => {
  await undo();
  await write('db', 'later');
  await undo();
  expect([await rows(), await copies()]).toEqual([['later', 'moved'], []]);
});

it.each<[string, Situation]>([
  [
    'only one volume has arrived',
    { arriving: ['db'], error: new CoveyError('unavailable', 'The link broke.') },
  ],
  ['an earlier attempt has started the app', { startedAt: new Date(Date.UTC(2100, 0)) }],
])('replaces no volume, and names the copies on the new master, if %s', async (_, situation) => {
  const { remarks, steps } = await undo(situation);
  expect([await rows(), await copies()]).toEqual([['before', 'before'], []]);
  expect(remarks).toContain(`${sent.db}@+discarded`);
  expect(steps).not.toContain('drop@n2');
});

it('reports nothing if no service has written on the new master', async () => {
  const error = new CoveyError('not-found', 'The snapshot does not exist.');
  expect([(await undo({ arriving: [], error })).remarks, await rows()]).toEqual(['', ['before', 'before']]);
});

it('does not wait for a new master that has not undone its start', async () => {
  expect((await undo({ isStartPending: true })).steps).toEqual(['take-back@n1']);
  expect(await rows()).toEqual(['before', 'before']);
});
