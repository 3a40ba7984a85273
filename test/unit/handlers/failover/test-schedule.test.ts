import { expect, it } from 'vitest';
import { type ClusterView, readApp, recordedAppsIn } from '../../../../src/cluster/view.ts';
import { failoverTestJobs, failoverTestProblems } from '../../../../src/handlers/failover/test-schedule.ts';
import type { FailoverTestState } from '../../../../src/handlers/failover/test-state.ts';
import { DAY_MS, HOUR_MS } from '../../../../src/lib/durations.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';

const NOW = 100 * DAY_MS;
const schedule = { every: 7 * DAY_MS, since: NOW - 30 * DAY_MS };
const passed = (days: number) => ({ when: NOW - days * DAY_MS, node: 'n2', took: 1, found: 'ok' });
const failed = { when: NOW, node: 'n2', error: 'It exited.' };
const stopped = { stopped: { by: 'alice', at: 1 } };
const { signal } = new AbortController();

function viewWith(fields: object): ClusterView {
  const record = { repo_url: 'r', branch: 'b', master: 'n1', slave: 'n2', ...fields };
  return { apps: [readApp('shop', JSON.stringify(record), 1)], maintenance: new Set(), members: [] };
}

const jobKind = (state: FailoverTestState, test = async () => {}) =>
  failoverTestJobs({ node: 'n1', states: () => new Map([['shop', state]]), test });

it.each<[string, FailoverTestState, object, number[]]>([
  ['is due at once if it has never run', { schedule }, {}, [0]],
  ['is due one interval after the last one', { schedule, last: passed(2) }, {}, [NOW + 5 * DAY_MS]],
  ['is due an hour after a failure', { schedule, last: failed }, {}, [NOW + HOUR_MS]],
  ['does not run without a schedule', { last: passed(20) }, {}, []],
  ['does not run for an app of another master', { schedule }, { master: 'n3' }, []],
  ['does not run without a replica', { schedule }, { slave: null }, []],
  ['does not run for a stopped app', { schedule }, stopped, []],
  ["ignores an earlier app's schedule", { schedule, created_at: 1 }, { created_at: 2 }, []],
])('a scheduled test %s', async (_, state, fields, due) => {
  expect((await jobKind(state).jobs(viewWith(fields))).map((job) => job.due)).toEqual(due);
});

it('a test that has yielded is retried soon, and one that has passed waits for the interval', async () => {
  const errors = [new CoveyError('locked', 'It has yielded.')];
  const kind = jobKind({ schedule }, async () => {
    const error = errors.pop();
    if (error) throw error;
  });
  const job = async () => (await kind.jobs(viewWith({})))[0];
  expect([await (await job())?.run(signal), (await job())?.due]).toEqual(['soon', 0]);
  expect(await (await job())?.run(signal)).toBe('done');
  expect((await job())?.due).toBeGreaterThan(Date.now() + 6 * DAY_MS);
});

it.each<[string, FailoverTestState, object, string[]]>([
  ['a failed test', { last: failed }, {}, ['failover-test-failed']],
  ['an overdue test', { schedule, last: passed(8) }, {}, ['failover-test-late']],
  ['a recent test', { schedule, last: passed(7) }, {}, []],
  ['an old test without a schedule', { last: passed(50) }, {}, []],
  ['a new schedule', { schedule: { ...schedule, since: NOW }, last: passed(50) }, {}, []],
  ['an overdue test of a stopped app', { schedule }, stopped, []],
])('the problems for %s', (_, state, fields, reasons) => {
  const problems = failoverTestProblems(new Map([['shop', state]]), recordedAppsIn(viewWith(fields)), NOW);
  expect(problems.map(({ reason }) => reason)).toEqual(reasons);
});
