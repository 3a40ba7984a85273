import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../../src/app/record.ts';
import {
  type HistoryOwner,
  retainedHistoryOf,
  selectSnapshotsToFetch,
} from '../../../../../src/handlers/volumes/history/retained.ts';
import { newestCompleteSet } from '../../../../../src/volumes/sets.ts';
import { assertSnapshotName, formatSnapshotName } from '../../../../../src/volumes/snapshot-name.ts';

const now = Date.parse('2026-03-01T12:00:00Z');
const DAY = 24 * 60;
const ago = (minutes: number, label?: string, volume = 'shop_db') =>
  formatSnapshotName(volume, (now - minutes * 60_000) * 1000 + 1, label);

const recordWith = (fields: object) =>
  parseRecord(
    'shop',
    JSON.stringify({
      repo_url: 'r',
      branch: 'b',
      master: 'n1',
      slave: 'n2',
      volumes: ['shop_db'],
      ...fields,
    }),
  );

function appWith(fields: object = {}, released: string[] = []): HistoryOwner {
  const releases = released.map((name) => {
    const { volume } = assertSnapshotName(name);
    const ended = { at: 1, snapshots: { [volume]: name } };
    return { record: recordWith({ volumes: [volume] }), images: { node: 'n1', ids: {} }, ended };
  });
  return { name: 'shop', record: recordWith(fields), releases, others: [] };
}

const toFetch = (app: HistoryOwner, own: string[], elsewhere: string[], node = 'n2') =>
  selectSnapshotsToFetch(app, { node, own, now }, retainedHistoryOf(app, [...own, ...elsewhere], now)).map(
    ({ name }) => name,
  );

describe('the snapshots that a node fetches', () => {
  it('fill the gaps forwards, extend the history backwards, and end with the safety snapshots', () => {
    const elsewhere = [ago(50), ago(40), ago(20), ago(10), ago(15, 'before-restore')];
    expect(toFetch(appWith(), [ago(30), ago(1)], elsewhere)).toEqual([
      ago(20),
      ago(10),
      ago(40),
      ago(50),
      ago(15, 'before-restore'),
    ]);
  });

  it('omit the expired snapshots of a former master, unless a release needs them', () => {
    const [expired, released, oldestOfDay, sameDay] = [
      ago(400 * DAY),
      ago(500 * DAY),
      ago(3 * DAY),
      ago(3 * DAY - 90),
    ];
    expect(toFetch(appWith({}, [released]), [ago(1)], [expired, released, oldestOfDay, sameDay])).toEqual([
      oldestOfDay,
      released,
    ]);
  });

  it.each([
    ['a plain snapshot that is later than the replica', ago(5)],
    ['the later last state of a removed volume', ago(5, 'removed')],
    ['a safety snapshot from a clock that was ahead', ago(-DAY, 'diverged')],
    ['an expired snapshot of `covey cp`', ago(20 * DAY, 'before-copy')],
    ['a downloaded backup', ago(20, 'from-backup')],
    ['a part of an initial copy', ago(20, 'part-257')],
    ["another app's snapshot", ago(20, undefined, 'blog_db')],
  ])('omit %s', (_, name) => {
    expect(toFetch(appWith(), [ago(10)], [name])).toEqual([]);
  });

  it('include a safety snapshot that is later than the replica', () => {
    expect(toFetch(appWith(), [ago(10)], [ago(5, 'diverged')])).toEqual([ago(5, 'diverged')]);
  });

  it('are none before the initial copy has arrived', () => {
    expect(toFetch(appWith(), [], [ago(20), ago(5, 'diverged')])).toEqual([]);
  });

  it('include a volume without replication only on the master', () => {
    const app = appWith({ schedules: [{ volume: 'shop_db', replicate: 'off' }] });
    expect(toFetch(app, [ago(1)], [ago(20)], 'n2')).toEqual([]);
    expect(toFetch(app, [ago(1)], [ago(20)], 'n1')).toEqual([ago(20)]);
  });

  it("include the last state and the releases' snapshots of a volume that is no longer declared", () => {
    const [released, between, last] = [30, 20, 10].map((minutes) => ago(minutes, undefined, 'shop_old')) as [
      string,
      string,
      string,
    ];
    expect(toFetch(appWith({}, [released]), [ago(1)], [released, between, last])).toEqual([last, released]);
  });

  it("omit a volume that has the app's prefix but belongs to another app", () => {
    const others = [{ name: 'blog', record: recordWith({ volumes: ['shop_blog'] }) }];
    expect(toFetch({ ...appWith(), others }, [ago(1)], [ago(5, undefined, 'shop_blog')])).toEqual([]);
  });

  it('never change the set that a failover uses, after any number of them have arrived', async () => {
    const volumes = ['shop_a', 'shop_b', 'shop_c'];
    const app = appWith({ volumes, settings: {} });
    const names = fc.uniqueArray(
      fc
        .tuple(fc.integer({ min: 1, max: 5 }), fc.constantFrom(...volumes))
        .map(([at, volume]) => ago(at * 6, undefined, volume)),
      { maxLength: 15, size: 'max' },
    );
    const failoverSet = (own: string[]) =>
      newestCompleteSet(own.map(assertSnapshotName), volumes)
        .map(({ name }) => name)
        .sort();
    await fc.assert(
      fc.property(names, names, (own, elsewhere) => {
        const fetched = toFetch(app, own, elsewhere);
        for (let count = 1; count <= fetched.length; count++)
          expect(failoverSet([...own, ...fetched.slice(0, count)])).toEqual(failoverSet(own));
      }),
      { numRuns: 1_000, seed: 1 },
    );
  });
});
