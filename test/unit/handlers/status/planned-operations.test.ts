import { describe, expect, it } from 'vitest';
import { statusProblem } from '../../../../src/cluster/status-reasons.ts';
import { newJournalEntry } from '../../../../src/engine/journal.ts';
import { createPlanBuilder } from '../../../../src/engine/plan.ts';
import { withoutExpectedProblems } from '../../../../src/handlers/status/planned-operations.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { identities, statusFrom } from '../../../support/status.ts';

const { signal } = new AbortController();
const record = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', ct: { web: 'web-1' } });
const RELEASE = { folder: '/deploy/shop', project: 'shop' };
const BUILD = { kind: 'build', ...RELEASE, images: {}, reuse: {} };
const START_FIRST = { kind: 'beside', ...RELEASE, old: [], scale: {} };
const STOP = { kind: 'stop', ...RELEASE, images: {}, running: true };

/** Returns two apps that are not running. An operation on `shop` has started one step. */
function cluster(operation: string, { coordinator = 'n1', down = '', action = STOP } = {}) {
  const nodes = ['n1', 'n2'].map((name) => ({ name, reachable: name !== down }));
  const running = { node: coordinator, operation, requestId: 'r', since: '' };
  const memory = fakeMemory({
    nodes,
    records: { shop: record, blog: record },
    operations: { shop: { running } },
  });
  const steps = createPlanBuilder(coordinator);
  const begun = [steps.add('n1', action.kind, action)];
  const plan = { operation: 'deploy', steps: steps.list } as const;
  const kv = fakeKv();
  kv.write(
    'covey/journal/shop',
    JSON.stringify({ ...newJournalEntry({ requestId: 'r', coordinator, plan }), begun }),
  );
  return { memory, kv, nodes };
}

async function problems(...args: Parameters<typeof cluster>) {
  const { memory, kv } = cluster(...args);
  return identities((await statusFrom(memory, 'n1', undefined, { kv })).details);
}

it.each(['deploy', 'restart', 'restore', 'rollback'])(
  'a %s hides only the downtime of its own app',
  async (kind) => {
    expect(await problems(kind)).toEqual(['app-not-running blog n1']);
  },
);

it.each(['recover', 'replica', 'leave'])('the background operation %s hides no problem', async (kind) => {
  expect(await problems(kind)).toContain('app-not-running shop n1');
});

it('the lock of a lost coordinator hides no problem', async () => {
  expect(await problems('deploy', { coordinator: 'n2', down: 'n2' })).toContain('app-not-running shop n1');
});

describe('the problems of an app during a deploy', () => {
  const ALL = ['service-down', 'site-failing', 'failover-blocked', 'replica-late', 'replication-failed'];
  const found = ALL.map((reason) => ({
    app: 'shop',
    reason,
    severity: 'error',
    message: '',
    fix: 'Fix it.',
  }));

  async function shown({ nodes, ...deps }: ReturnType<typeof cluster>) {
    return (await withoutExpectedProblems(found, deps, nodes, signal)).map(({ reason }) => reason);
  }

  it.each([
    ['are all shown during the build', BUILD, ALL],
    ['omit only the containers during a start-first deploy', START_FIRST, ALL.slice(1)],
    ['include those of the replication while the app is stopped', STOP, ALL.slice(3)],
  ])('%s', async (_, action, expected) => {
    expect(await shown(cluster('deploy', { action }))).toEqual(expected);
  });

  it('name the deploy as a possible cause of a late replica', async () => {
    const { nodes, ...deps } = cluster('deploy');
    const late = statusProblem('replica-late', { app: 'shop', message: '', fix: 'Fix it.' });
    const [problem] = await withoutExpectedProblems([late], deps, nodes, signal);
    expect(problem?.fix).toBe(
      'Replication may be waiting for the running deploy. If the replica is still late afterwards: Fix it.',
    );
  });

  it('are all shown if the journal cannot be read', async () => {
    const kv = { get: () => Promise.reject(new CoveyError('unavailable', 'No leader.')) };
    expect(await shown({ ...cluster('deploy'), kv })).toEqual(ALL);
  });
});
