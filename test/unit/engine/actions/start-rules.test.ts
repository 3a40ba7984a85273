import { expect, it } from 'vitest';
import type { Container } from '../../../../src/docker/engine.ts';
import {
  DEPLOY_START_RULES,
  findUnblockedContainers,
  RECOVERY_START_RULES,
} from '../../../../src/engine/actions/start-rules.ts';
import { container } from '../../peer/reconcile/loop-fixture.ts';

const HEALTHY = 'service_healthy';
const COMPLETED = 'service_completed_successfully';
const service = (name: string, more: Partial<Container> = {}) =>
  container(name, 'shop', { id: name, service: name, ...more });

/** Returns what happens to `web`, which has the same condition on each of the dependencies. */
function outcomeOf(rules, condition: string, required: boolean, dependencies: Container[]): Promise<string> {
  const conditions = new Map([
    ['web', dependencies.map(({ service }) => ({ service, condition, required }))],
  ]);
  const progress = { rules, conditions, checks: undefined, isPending: ({ id }) => id === 'web' };
  return findUnblockedContainers(progress, [service('web'), ...dependencies]).then(
    (unblocked) => (unblocked.length > 0 ? 'start' : 'wait'),
    ({ code }) => code,
  );
}

// The outcomes are those for a required and for an optional dependency.
it.each<[string, Partial<Container>, string, string]>([
  ['service_started', { state: 'exited', exitCode: 1 }, 'start start', 'start start'],
  [HEALTHY, { health: 'healthy' }, 'start start', 'start start'],
  [HEALTHY, { health: 'starting' }, 'wait wait', 'wait wait'],
  [HEALTHY, { health: 'unhealthy' }, 'failed start', 'wait start'],
  [HEALTHY, { health: 'none' }, 'failed start', 'start start'],
  [HEALTHY, { health: 'none', state: 'restarting' }, 'failed start', 'wait start'],
  [HEALTHY, { health: 'starting', state: 'restarting' }, 'wait wait', 'wait start'],
  [HEALTHY, { health: 'healthy', state: 'exited' }, 'failed start', 'wait start'],
  [COMPLETED, { state: 'running' }, 'wait wait', 'wait wait'],
  [COMPLETED, { state: 'exited', exitCode: 0, restarts: 3 }, 'start start', 'start start'],
  [COMPLETED, { state: 'exited', exitCode: 1 }, 'failed start', 'start start'],
  [COMPLETED, { state: 'restarting', restarts: 3 }, 'wait wait', 'start start'],
])('%s on %j yields "%s" in a deploy, and "%s" in a recovery', async (condition, state, deploy, recovery) => {
  const outcomesOf = async (rules) => {
    const outcomes = [true, false].map((required) =>
      outcomeOf(rules, condition, required, [service('db', state)]),
    );
    return (await Promise.all(outcomes)).join(' ');
  };
  expect(await outcomesOf(DEPLOY_START_RULES)).toBe(deploy);
  expect(await outcomesOf(RECOVERY_START_RULES)).toBe(recovery);
});

it('a deploy fails on a broken dependency while an earlier one is still starting', async () => {
  const dependencies = [service('db', { health: 'starting' }), service('cache', { health: 'unhealthy' })];
  expect(await outcomeOf(DEPLOY_START_RULES, HEALTHY, true, dependencies)).toBe('failed');
});
