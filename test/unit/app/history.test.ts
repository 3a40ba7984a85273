import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  expectedHold,
  formatOperations,
  newestOperations,
  outdatedHistories,
  type PastOperation,
  parseOperations,
  type RecoveredOperation,
  withOperation,
  withRecoveredOperation,
} from '../../../src/app/history.ts';

const done = (id: string, more: Partial<PastOperation> = {}): PastOperation => ({
  id,
  operation: 'deploy',
  by: 'alice',
  coordinator: 'n1',
  begun: 1,
  ended: 2,
  outcome: 'done',
  pending: false,
  ...more,
});
const failed = (id: string, more: Partial<PastOperation> = {}) =>
  done(id, { outcome: 'failed', error: { code: 'failed', message: 'no' }, ...more });
const ids = (history: readonly PastOperation[]) => history.map(({ id }) => id);

const anOperation = fc.record({
  id: fc.constantFrom(...'abcdefgh'),
  operation: fc.constantFrom('deploy', 'destroy', 'snapshot', 'clone', 'maintenance on'),
  by: fc.string({ maxLength: 40 }),
  coordinator: fc.constantFrom('n1', 'n2'),
  begun: fc.nat(),
  ended: fc.nat(),
  outcome: fc.constantFrom('done' as const, 'failed' as const, 'cancelled' as const),
  pending: fc.boolean(),
  error: fc.record({ code: fc.constant('failed'), message: fc.string({ maxLength: 2_000 }) }),
});

describe('the history of an app', () => {
  it('stays within its limits, is ordered by end time, and survives formatting and parsing', async () => {
    await fc.assert(
      fc.property(fc.array(anOperation, { minLength: 1, maxLength: 60 }), (operations) => {
        let history: PastOperation[] = [];
        for (const [at, each] of operations.entries()) {
          history = withOperation(history, { ...each, ended: at });
          expect(history.at(-1)).toMatchObject({ id: each.id, ended: at, outcome: each.outcome });
        }
        expect(history.length).toBeLessThanOrEqual(20);
        expect(Buffer.byteLength(formatOperations(history))).toBeLessThanOrEqual(16 * 1024);
        const passive = history.filter(({ operation }) => ['snapshot', 'clone'].includes(operation));
        expect(passive.length).toBeLessThanOrEqual(5);
        for (const { error } of history) expect(error?.message.length).toBeLessThanOrEqual(500);
        expect(history.map(({ ended }) => ended)).toEqual(
          history.map(({ ended }) => ended).toSorted((a, b) => a - b),
        );
        expect(parseOperations('key', formatOperations(history))).toEqual(history);
      }),
    );
  });

  it('retains the newest 20 operations, of which at most 5 are snapshots or clones', () => {
    const many = Array.from({ length: 30 }, (_, index) => done(`d${index}`));
    const history = many.reduce<PastOperation[]>(withOperation, []);
    expect(ids(history)).toEqual(ids(many.slice(10)));
    const snapshots = many.map(({ id }) => done(id, { operation: 'snapshot' }));
    expect(ids([done('x'), ...snapshots].reduce<PastOperation[]>(withOperation, []))).toEqual([
      'x',
      ...ids(snapshots.slice(-5)),
    ]);
  });

  it('merges failed attempts with the same ID, but lists repeated successes separately', () => {
    const again = [failed('e', { begun: 1 }), failed('e', { begun: 5 }), done('e', { begun: 9, ended: 11 })];
    expect(again.reduce<PastOperation[]>(withOperation, [])).toEqual([done('e', { begun: 1, ended: 11 })]);
    expect(ids([done('e'), done('f'), done('e')].reduce<PastOperation[]>(withOperation, []))).toEqual([
      ...'efe',
    ]);
  });

  it('clears earlier pending flags once an operation succeeds under the lock', () => {
    const left = [failed('a', { pending: true })];
    const pending = (history: PastOperation[]) => history.map((each) => each.pending);
    expect(pending(withOperation(left, done('b')))).toEqual([false, false]);
    expect(pending(withOperation(left, failed('b')))).toEqual([true, false]);
    expect(pending(withOperation(left, done('b', { operation: 'maintenance off' })))).toEqual([true, false]);
  });

  it.each(['{', '[]', '{"operations":[{}]}'])('rejects the value %s and names its key', (value) => {
    expect(() => parseOperations('covey/history/shop', value)).toThrow(
      expect.objectContaining({
        code: 'invalid',
        message: 'Cannot parse the history in the Consul key covey/history/shop.',
      }),
    );
  });
});

describe('an operation that another node recovered', () => {
  const draft = { operation: 'deploy', by: 'alice', begun: 1, to: { master: 'n2', slave: null } };
  const recovered: RecoveredOperation = {
    id: 'r',
    coordinator: 'n1',
    committed: false,
    draft,
    operation: 'deploy',
    endedBy: 'n3',
    at: 9,
  };

  it('is added from the journal if the coordinator wrote no entry', () => {
    const message = 'The coordinator n1 was lost before the operation finished.';
    const common = { ...draft, id: 'r', coordinator: 'n1', ended: 9, pending: false, endedBy: 'n3' };
    expect(withRecoveredOperation([], recovered)).toEqual([
      { ...common, outcome: 'failed', error: { code: 'unavailable', message } },
    ]);
    expect(withRecoveredOperation([], { ...recovered, committed: true })).toEqual([
      { ...common, outcome: 'done' },
    ]);
    expect(withRecoveredOperation([], { ...recovered, draft: null })).toMatchObject([
      { by: '', begun: 9, id: 'r' },
    ]);
  });

  it.each<[string, PastOperation, boolean, Partial<PastOperation>]>([
    [
      'failed if it had failed and was undone',
      failed('r', { pending: true }),
      false,
      failed('r', { endedBy: 'n3' }),
    ],
    [
      'cancelled if it was cancelled and undone',
      failed('r', { pending: true, outcome: 'cancelled' }),
      false,
      failed('r', { outcome: 'cancelled', endedBy: 'n3' }),
    ],
    [
      'done if it seemed to have failed but was committed',
      failed('r', { pending: true }),
      true,
      done('r', { endedBy: 'n3' }),
    ],
    [
      'done and no longer pending if it was done',
      done('r', { pending: true }),
      true,
      done('r', { endedBy: 'n3' }),
    ],
  ])('is updated in place, and is %s', (_, before, committed, after) => {
    const history = [done('a'), before, done('z')];
    expect(withRecoveredOperation(history, { ...recovered, committed })).toEqual([
      done('a'),
      after,
      done('z'),
    ]);
  });

  it('replaces an earlier attempt with the same ID', () => {
    expect(
      withRecoveredOperation([failed('r', { begun: 0 })], { ...recovered, committed: true }),
    ).toMatchObject([{ id: 'r', outcome: 'done', begun: 0 }]);
  });
});

it('newestOperations returns the newest operations, oldest first', () => {
  const all = [done('c', { ended: 3 }), done('a', { ended: 1 }), done('b', { ended: 2 })];
  expect(ids(newestOperations(all, 2))).toEqual(['b', 'c']);
});

it('retains the histories of all existing apps and of the 50 newest destroyed apps', async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(fc.nat(), { maxLength: 120 }), fc.nat(120), (indexes, existingCount) => {
      const all = indexes.map((index) => ({ app: `a${index}`, index }));
      const apps = new Set(all.slice(0, existingCount).map(({ app }) => app));
      const outdated = outdatedHistories(all, apps);
      const left = all.filter((each) => !outdated.includes(each));
      expect(outdated.some(({ app }) => apps.has(app))).toBe(false);
      expect(left.filter(({ app }) => !apps.has(app)).length).toBe(Math.min(50, all.length - apps.size));
      for (const { index } of outdated)
        for (const retained of left.filter(({ app }) => !apps.has(app)))
          expect(retained.index).toBeGreaterThan(index);
    }),
  );
});

it('estimates the hold time from the last successful operation of the same kind that held requests', () => {
  const at = (from: string, to: string) => ({
    from: { master: from, slave: null },
    to: { master: to, slave: null },
  });
  const history = [
    done('a', { ...at('n1', 'n2'), held: 4_000 }),
    done('b', { ...at('n2', 'n1'), held: 5_000 }),
    done('c', { ...at('n1', 'n1'), held: 2_000 }),
    failed('d', { ...at('n1', 'n2'), held: 90_000 }),
    done('e', at('n1', 'n2')),
  ];
  expect(expectedHold(history, true)).toBe(5_000);
  expect(expectedHold(history, false)).toBe(2_000);
  expect(expectedHold(history.slice(2), true)).toBe(2_000);
  expect(expectedHold(history.slice(3), true)).toBeUndefined();
});

describe('light entries in the history', () => {
  const light = (id: string, more: Partial<PastOperation> = {}) =>
    done(id, { operation: 'run', light: true, ...more });
  const numbered = (prefix: string, length: number) => Array.from({ length }, (_, at) => `${prefix}${at}`);
  const historyOf = (entries: PastOperation[]) => entries.reduce<PastOperation[]>(withOperation, []);

  it('retains the newest 10 in addition to 20 operations', () => {
    const deploys = numbered('deploy', 20);
    const runs = numbered('run', 30);
    const history = historyOf([...deploys.map((id) => done(id)), ...runs.map((id) => light(id))]);
    expect(ids(history)).toEqual([...deploys, ...runs.slice(-10)]);
  });

  it('retains the complete report of an undo, with its command', () => {
    const flags = numbered('shop_volume', 8).map(
      (name) => `--snapshot ${name}@2026-03-01T09:42:50.589793@+undone`,
    );
    const report = `The operation was undone. n1 had run the task migrate (failed). Run \`covey snapshot restore shop ${flags.join(' ')}\`.`;
    const error = { code: 'failed', message: `${'x'.repeat(900)}. ${report}` };
    const message = historyOf([failed('a', { error })])[0]?.error?.message;
    expect(message).toContain(report);
    expect(message?.length).toBeLessThan(500 + report.length);
  });

  it('drops light entries before operations if the history exceeds its size limit', () => {
    const error = { code: 'failed', message: 'x'.repeat(500) };
    const deploys = numbered('deploy', 20);
    const runs = numbered('run', 10).map((id) => light(id, { output: 'x'.repeat(500) }));
    const history = historyOf([...deploys.map((id) => failed(id, { error })), ...runs]);
    expect(ids(history).slice(0, 20)).toEqual(deploys);
    expect(history.at(-1)?.id).toBe('run9');
    expect(history.length).toBeLessThan(30);
  });

  it('leaves an incomplete undo pending', () => {
    expect(historyOf([failed('a', { pending: true }), light('b')])[0]?.pending).toBe(true);
  });
});
