import { describe, expect, it } from 'vitest';
import type { Container } from '../../../src/docker/engine.ts';
import { createLeaseEnforcer } from '../../../src/lease/keeper.ts';
import { createAppStopper } from '../../../src/lease/stopping.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

/** Returns an app stopper on a fake Docker engine that has these containers, by project. */
function stopperWith(states: Record<string, Record<string, Container['state']>>, failing: string[] = []) {
  const stopped: string[] = [];
  const errors: string[] = [];
  const stop = createAppStopper(
    {
      containers: async ({ project = '' } = {}) => {
        if (failing.includes(project)) throw new CoveyError('unavailable', 'Docker does not answer');
        return Object.entries(states[project] ?? {}).map(([id, state]) => ({ id, state }) as Container);
      },
      stopContainer: async (id, { graceSeconds } = {}) => {
        if (failing.includes(id)) throw new CoveyError('failed', 'it does not end');
        stopped.push(`${id} within ${graceSeconds}`);
      },
    },
    { error: (_fields: object, text: string) => errors.push(text) } as never,
  );
  return { stop, stopped, errors };
}

describe('stopping apps', () => {
  it('stops all active containers of the apps, and no others', async () => {
    const { stop, stopped } = stopperWith({
      am1: { web: 'running', db: 'restarting', job: 'exited', next: 'created', old: 'paused' },
      bm1: { other: 'running' },
    });
    expect(await stop(['a_m.1'], { graceSeconds: 2 })).toEqual({ ran: ['a_m.1'], failed: [] });
    expect(stopped).toEqual(['web within 2', 'db within 2', 'old within 2']);
    expect(await stop(['c_m.1'], { graceSeconds: 2 })).toEqual({ ran: [], failed: [] });
  });

  it('reports the apps that could not be stopped, and still stops the others', async () => {
    const { stop, stopped, errors } = stopperWith({ am1: { web: 'running' }, bm1: { bad: 'running' } }, [
      'bad',
      'cm1',
    ]);
    const { ran, failed } = await stop(['a_m.1', 'b_m.1', 'c_m.1'], { graceSeconds: 0 });
    expect([ran.toSorted(), failed.toSorted()]).toEqual([
      ['a_m.1', 'b_m.1'],
      ['b_m.1', 'c_m.1'],
    ]);
    expect(stopped).toEqual(['web within 0']);
    expect(errors.toSorted()).toEqual([
      'Cannot stop the app, will retry: Docker does not answer',
      'Cannot stop the app, will retry: it does not end',
    ]);
  });
});

it('a restart is aborted if the lease is lost again, and is retried later', async () => {
  let isRunning = true;
  const stop = async () => {
    const ran = isRunning ? ['a'] : [];
    isRunning = false;
    return { ran, failed: [] };
  };
  const enforcer = createLeaseEnforcer(stop, { error: () => undefined });
  expect(await enforcer.stopAll(['a'], 5_000)).toBe(false);
  expect(await enforcer.stopAll(['a'], 5_200)).toBe(true);
  const { signal } = new AbortController();
  const first = Promise.withResolvers<unknown>();
  const starting = enforcer.startAgain(
    (_app, until) =>
      new Promise((resolve) => {
        until.addEventListener('abort', () => resolve(false));
        first.resolve(until);
      }),
    signal,
  );
  await first.promise;
  await enforcer.stopAll(['a'], 5_000);
  await starting;
  expect(((await first.promise) as AbortSignal).reason.message).toBe(
    'This node lost its lease for automatic failover.',
  );
  const started: string[] = [];
  const start = async (app: string) => started.push(app) > 0;
  await enforcer.startAgain(start, signal);
  await enforcer.startAgain(start, signal);
  expect(started).toEqual(['a']);
});
