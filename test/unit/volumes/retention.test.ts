import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseRetention } from '../../../src/lib/durations.ts';
import { type RetentionCandidate, selectExpiredSnapshots } from '../../../src/volumes/retention.ts';
import {
  formatSnapshotName,
  newestSnapshotOf,
  parseSnapshotName,
} from '../../../src/volumes/snapshot-name.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const NOW = Date.UTC(2026, 5, 17, 12, 30);
const DEFAULT = parseRetention('1h:1d:1w:4w:1y');

function named(name: string, readonly = true): RetentionCandidate {
  const parsed = parseSnapshotName(name);
  if (!parsed) throw new Error(name);
  return { ...parsed, subvolume: { readonly } };
}
const ago = (ms: number) => formatSnapshotName('db', (NOW - ms) * 1000);
const at = (...parts: [number, number, number, number?, number?]) =>
  formatSnapshotName('db', Date.UTC(...parts) * 1000);

const expired = (
  names: readonly string[],
  { ages = DEFAULT, now = NOW, pinned = [] as readonly string[] } = {},
) =>
  selectExpiredSnapshots(
    names.map((name) => named(name)),
    'db',
    { ages, now, isProtected: (name) => pinned.includes(name) },
  );

describe('snapshot retention', () => {
  it('retains all snapshots that are younger than the first age', () => {
    expect(expired([59, 40, 20, 1].map((minutes) => ago(minutes * MINUTE_MS)))).toEqual([]);
  });

  it('retains the oldest snapshot of each hour, day and week', () => {
    const hour = [at(2026, 5, 17, 5, 10), at(2026, 5, 17, 5, 40), at(2026, 5, 17, 6, 0)];
    const day = [at(2026, 5, 14, 0, 0), at(2026, 5, 14, 23, 59), at(2026, 5, 15, 0, 0)];
    // Weeks counted from the epoch start on Thursdays.
    const week = [at(2026, 4, 28, 1), at(2026, 5, 3, 23), at(2026, 5, 4, 0)];
    const newest = ago(1);
    expect(expired([newest, ...hour, ...day, ...week])).toEqual([week[1], day[1], hour[1]]);
  });

  it('expires snapshots that are older than the last age', () => {
    expect(expired([ago(400 * DAY_MS), ago(364 * DAY_MS), ago(1)])).toEqual([ago(400 * DAY_MS)]);
  });

  it('accepts ages in any order, and a pattern with only two ages', () => {
    const names = Array.from({ length: 100 }, (_, index) => ago(index * 31 * MINUTE_MS));
    expect(expired(names, { ages: parseRetention('1d:2h:1h') })).toEqual(
      expired(names, { ages: parseRetention('1h:2h:1d') }),
    );
    expect(expired([ago(3 * HOUR_MS), ago(MINUTE_MS)], { ages: parseRetention('1h:2h') })).toEqual([
      ago(3 * HOUR_MS),
    ]);
  });

  it('expires nothing if retention is off', () => {
    expect(expired([ago(900 * DAY_MS), ago(800 * DAY_MS), ago(1)], { ages: parseRetention('off') })).toEqual(
      [],
    );
  });

  const old = at(2020, 0, 1);
  it.each<[string, RetentionCandidate[]]>([
    ['the newest plain snapshot, however old it is', [named(old)]],
    [
      'a snapshot dated in the future',
      [named(old), named(ago(-90 * DAY_MS)), named(ago(-91 * DAY_MS))].slice(1),
    ],
    ['an undated snapshot', [named('db@yesterday'), named('db@2020-01-01'), named(ago(1))]],
    ['a safety snapshot', [named(`${old}@+diverged`), named(`${old}@+before-restore`), named(ago(1))]],
    ['a partially received snapshot', [named(old, false), named(ago(1))]],
    ['the newest sent marker for each host', [named(`${old}@a`), named(`${old}@b`), named(ago(1))]],
  ])('never expires %s', (_, snapshots) => {
    expect(
      selectExpiredSnapshots(snapshots, 'db', { ages: DEFAULT, now: NOW, isProtected: () => false }),
    ).toEqual([]);
  });

  it('does not treat a writable snapshot as the newest', () => {
    const snapshots = [named(old), named(ago(1), false)];
    expect(
      selectExpiredSnapshots(snapshots, 'db', { ages: DEFAULT, now: NOW, isProtected: () => false }),
    ).toEqual([]);
  });

  it('evaluates sent markers per host, separately from plain snapshots', () => {
    const [first, second] = [at(2026, 5, 17, 5, 10), at(2026, 5, 17, 5, 40)];
    const names = [`${first}@a`, second, `${second}@a`, `${at(2026, 5, 17, 6)}@a`, `${first}@b`, ago(1)];
    expect(expired(names)).toEqual([`${second}@a`]);
  });

  it('retains snapshots with synthetic dates up to the last age, although they share a period', () => {
    // These were created over months, and `nextSnapshotStamp` dated them just after a snapshot from
    // a clock that was a year ahead. That year has now passed.
    const first = (NOW - 10 * DAY_MS) * 1000;
    const behind = [0, 300, 301, 900, 1_700].map((later) => formatSnapshotName('db', first + later));
    const others = [at(2026, 5, 16, 5, 10), at(2026, 5, 16, 5, 40), ago(1)];
    expect(expired([...behind, ...others])).toEqual([others[1]]);
    expect(expired([...behind, ...others], { now: NOW + 400 * DAY_MS })).toEqual([
      ...behind,
      ...others.slice(0, 2),
    ]);
  });

  it('retains one snapshot per period in addition to the protected ones', () => {
    const [first, second, third] = [10, 20, 30].map((minute) => at(2026, 5, 17, 5, minute));
    const names = [`${first}`, `${second}`, `${third}`, ago(1)];
    expect(expired(names, { pinned: [`${first}`] })).toEqual([third]);
    expect(expired(names)).toEqual([second, third]);
  });
});

const spans = fc
  .array(fc.tuple(fc.integer({ min: 1, max: 40 }), fc.constantFrom('m', 'h', 'd', 'w', 'y')), {
    minLength: 2,
    maxLength: 5,
  })
  .map((items) => parseRetention(items.map(([count, unit]) => `${count}${unit}`).join(':')));

/** Snapshots of all kinds, both close together and far apart, including some in the future. */
const snapshots = fc.uniqueArray(
  fc
    .tuple(
      fc.oneof(
        fc.integer({ min: -2 * HOUR_MS, max: 3 * HOUR_MS }),
        fc.integer({ min: 0, max: 40 * DAY_MS }),
        fc.integer({ min: 0, max: 900 * DAY_MS }),
      ),
      fc.constantFrom('', '', '', '@10.0.0.2', '@other', '@+diverged'),
      fc.constantFrom(true, true, true, true, false),
    )
    .map(([age, mark, readonly]) => named(`${ago(age)}${mark}`, readonly)),
  { selector: ({ name }) => name, maxLength: 60 },
);
const scenarios = fc.record({
  snapshots,
  ages: fc.oneof(fc.constant(DEFAULT), spans),
  protectedOnes: fc.array(fc.nat(59), { maxLength: 5 }),
  later: fc.integer({ min: 0, max: 500 * DAY_MS }),
});

interface Scenario {
  snapshots: RetentionCandidate[];
  ages: number[];
  protectedOnes: number[];
}
function run({ snapshots: all, ages, protectedOnes }: Scenario, now = NOW, among = all) {
  const pinned = new Set(protectedOnes.map((index) => all[index]?.name));
  const isProtected = (name: string) => pinned.has(name);
  return { removed: new Set(selectExpiredSnapshots(among, 'db', { ages, now, isProtected })), isProtected };
}
const always = (property: (scenario: Scenario & { later: number }) => void) =>
  fc.assert(fc.property(scenarios, property), { numRuns: 500 });
const isCompletePlain = ({ kind, subvolume }: RetentionCandidate) => subvolume.readonly && kind === 'plain';
const ageOf = ({ at: createdAt }: RetentionCandidate, now = NOW) => now - (createdAt ?? Number.NaN) / 1000;

describe('snapshot retention for arbitrary snapshots and patterns', () => {
  it('retains the newest snapshot and the protected ones', async () => {
    await always((scenario) => {
      const { removed, isProtected } = run(scenario);
      const newest = newestSnapshotOf(scenario.snapshots.filter(({ subvolume }) => subvolume.readonly));
      if (newest) expect(removed.has(newest.name)).toBe(false);
      for (const name of removed) expect(isProtected(name)).toBe(false);
    });
  });

  it('expires only complete, dated snapshots that are plain or sent markers, each once', async () => {
    await always((scenario) => {
      const listed = selectExpiredSnapshots(scenario.snapshots, 'db', {
        ages: scenario.ages,
        now: NOW,
        isProtected: () => false,
      });
      expect(new Set(listed).size).toBe(listed.length);
      for (const name of listed) {
        const gone = scenario.snapshots.find((each) => each.name === name);
        expect(gone?.subvolume.readonly).toBe(true);
        expect(['plain', 'sent']).toContain(gone?.kind);
      }
    });
  });

  it('a second purge removes nothing', async () => {
    await always((scenario) => {
      const { removed } = run(scenario);
      const remaining = scenario.snapshots.filter(({ name }) => !removed.has(name));
      expect([...run(scenario, NOW, remaining).removed]).toEqual([]);
    });
  });

  it('an expired snapshot is still expired at any later time', async () => {
    await always((scenario) => {
      const later = run(scenario, NOW + scenario.later).removed;
      for (const name of run(scenario).removed) expect(later.has(name)).toBe(true);
    });
  });

  it('retains everything younger than the first age, and only exempt plain snapshots older than the last', async () => {
    await always((scenario) => {
      const { removed, isProtected } = run(scenario);
      const [shortest = 0] = scenario.ages;
      const longest = scenario.ages.at(-1) ?? 0;
      const newest = newestSnapshotOf(scenario.snapshots.filter(({ subvolume }) => subvolume.readonly));
      for (const each of scenario.snapshots) {
        if (ageOf(each) < shortest) expect(removed.has(each.name)).toBe(false);
        if (isCompletePlain(each) && ageOf(each) > longest && each !== newest && !isProtected(each.name))
          expect(removed.has(each.name)).toBe(true);
      }
    });
  });

  it('retains exactly the oldest plain snapshot of each period if the periods nest', async () => {
    await always(({ snapshots: all }) => {
      const newest = newestSnapshotOf(all.filter(isCompletePlain));
      const plain = all.filter((each) => isCompletePlain(each) && each !== newest);
      const removed = new Set(
        selectExpiredSnapshots(all, 'db', { ages: DEFAULT, now: NOW, isProtected: () => false }),
      );
      for (const each of plain) {
        const age = ageOf(each);
        const period = DEFAULT.slice(0, -1).findLast((limit) => age >= limit);
        const isIn = (other: RetentionCandidate) =>
          Math.floor((other.at ?? 0) / 1000 / (period ?? 1)) ===
          Math.floor((each.at ?? 0) / 1000 / (period ?? 1));
        const isOldest = plain.filter(isIn).every((other) => (other.at ?? 0) >= (each.at ?? 0));
        const stays = age <= (DEFAULT.at(-1) ?? 0) && (period === undefined || isOldest);
        expect([each.name, removed.has(each.name)]).toEqual([each.name, !stays]);
      }
    });
  });

  it('leaves no period within the ages empty that had a snapshot', async () => {
    await always((scenario) => {
      const { removed } = run(scenario);
      const completePlain = scenario.snapshots.filter(isCompletePlain);
      scenario.ages.slice(0, -1).forEach((period, index) => {
        const until = scenario.ages[index + 1] ?? 0;
        const number = ({ at: createdAt }: RetentionCandidate) =>
          Math.floor((createdAt ?? 0) / 1000 / period);
        const isInFullPeriod = (each: RetentionCandidate) =>
          ageOf(each) >= period && (number(each) - 1) * period > NOW - until;
        for (const each of completePlain.filter(isInFullPeriod)) {
          // If the finer periods do not divide this one, an earlier period may have displaced all
          // its snapshots.
          const nests = scenario.ages.slice(0, index).every((finer) => period % finer === 0);
          if (nests)
            expect(
              completePlain.some((other) => number(other) === number(each) && !removed.has(other.name)),
            ).toBe(true);
        }
      });
    });
  });
});
