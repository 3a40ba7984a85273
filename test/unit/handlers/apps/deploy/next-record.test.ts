import { expect, it } from 'vitest';
import { healthStep } from '../../../../../src/engine/actions/health.ts';
import { findUnnamedVolumes } from '../../../../../src/engine/operations/change.ts';
import { planDeploy } from '../../../../../src/engine/planner/deploy.ts';
import type { StepFakes } from '../../../../support/steps.ts';
import { aWarning } from '../../../../support/warnings.ts';
import { input } from '../../../engine/planner/cases.ts';

const driver = 'ours';
const volume = (name: string, target: string, writable = true) => ({
  volume: true,
  source: '/var/lib/docker/volumes/x',
  name,
  target,
  writable,
});
const unnamed = (target: string, writable = true) => volume('0af1'.repeat(16), target, writable);

/** Returns the result of the `health` step for a `db` container with these mounts. */
async function runHealthStep(mounts: object[], except: string[] = []): Promise<unknown> {
  const running = { state: 'running', health: 'healthy', restarts: 0, oneOff: false, number: 1 };
  const containers = [
    { ...running, id: 'db', name: 'foo-db-1', service: 'db', mounts },
    { ...running, id: 'web', name: 'foo-web-1', service: 'web', mounts: [] },
  ];
  const deps = {
    engine: { containers: async () => containers },
    health: { timeout: 60_000, steady: 0 },
    cutover: { hold: 0, drain: 0 },
  } as unknown as StepFakes;
  const action = { kind: 'health' as const, folder: '/f', project: 'foo', sites: [], except };
  const mandate = { app: 'foo', fence: 1, operation: 'o' };
  const { signal } = new AbortController();
  return healthStep.run(deps, action, { signal, mandate, report: () => undefined });
}

it('warns once about an anonymous volume: in the plan if it is known, else after the health check', async () => {
  const result = await runHealthStep([
    unnamed('/srv/box'),
    unnamed('/seen'),
    unnamed('/ro', false),
    volume('v', '/v'),
  ]);
  expect(result).toEqual({ unnamed: ['db:/seen', 'db:/srv/box'] });
  const move = input({ before: { master: 'n1' }, after: { master: 'n2' } });
  const known = ['db:/seen'];
  const moved = planDeploy({
    ...move,
    release: { ...move.release, driver },
    oldSurvey: move.oldSurvey && { ...move.oldSurvey, unnamed: known },
  });
  expect(moved.warnings).toEqual([
    aWarning('data-not-replicated', { subject: 'db:/seen', fix: expect.stringContaining('driver: ours') }),
  ]);
  expect(
    findUnnamedVolumes({ stepId: 'health@n2', known, driver }, new Map([['health@n2', result]])),
  ).toEqual({
    all: ['db:/seen', 'db:/srv/box'],
    warnings: [aWarning('data-not-replicated', { subject: 'db:/srv/box' })],
  });
});

it('reports the anonymous volumes of services that keep running during a deploy', async () => {
  expect(await runHealthStep([unnamed('/srv/box')], ['db'])).toEqual({ unnamed: ['db:/srv/box'] });
});

it('records anonymous volumes as unknown if an older peer does not report them', () => {
  const unnamed = { stepId: 'health@n1', known: [], driver };
  expect(findUnnamedVolumes(unnamed, new Map([['health@n1', undefined]]))).toEqual({
    all: null,
    warnings: [],
  });
});
