import { describe, expect, it } from 'vitest';
import { createLeaseEnforcer } from '../../../src/lease/enforcer.ts';
import { createAppStopper } from '../../../src/lease/stopping.ts';
import { MAX_GRACEFUL_STOPS } from '../../../src/lease/timing.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

/** Returns an app stopper on a fake Docker engine that has these containers, by project. */
function stopperWith(active: Record<string, string[]>, failing: string[] = []) {
  const stopped: string[] = [];
  const errors: string[] = [];
  const stop = createAppStopper(
    {
      activeContainers: async () => {
        if (failing.includes('list')) throw new CoveyError('unavailable', 'Docker does not answer');
        return Object.entries(active).flatMap(([project, ids]) => ids.map((id) => ({ id, project })));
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
    const { stop, stopped } = stopperWith({ am1: ['web', 'db', 'old'], bm1: ['other'] });
    expect(await stop(['a_m.1'], { graceSeconds: 2 })).toEqual({ ran: ['a_m.1'], failed: [] });
    expect(stopped).toEqual(['web within 2', 'db within 2', 'old within 2']);
    expect(await stop(['c_m.1'], { graceSeconds: 2 })).toEqual({ ran: [], failed: [] });
  });

  it('reports the apps that could not be stopped, and still stops the others', async () => {
    const { stop, stopped, errors } = stopperWith({ am1: ['web'], bm1: ['bad', 'db'] }, ['bad']);
    expect(await stop(['a_m.1', 'b_m.1'], { graceSeconds: 0 })).toEqual({
      ran: ['a_m.1', 'b_m.1'],
      failed: ['b_m.1'],
    });
    expect(stopped).toEqual(['web within 0', 'db within 0']);
    expect(errors).toEqual(['Cannot stop the app, will retry: it does not end']);
  });

  it('reports all apps as not stopped if Docker cannot list the containers', async () => {
    const { stop, errors } = stopperWith({ am1: ['web'] }, ['list']);
    expect(await stop(['a_m.1', 'b_m.1'], { graceSeconds: 0 })).toEqual({
      ran: [],
      failed: ['a_m.1', 'b_m.1'],
    });
    expect(errors).toEqual(Array(2).fill('Cannot stop the app, will retry: Docker does not answer'));
  });

  it.each([
    [MAX_GRACEFUL_STOPS, 2],
    [MAX_GRACEFUL_STOPS + 1, 0],
  ])('gives %i containers a grace period of %i s', async (count, seconds) => {
    const { stop, stopped } = stopperWith({
      am1: ['web'],
      bm1: Array(count - 1).fill('web'),
      cm1: ['other'],
    });
    await stop(['a_m.1', 'b_m.1'], { graceSeconds: 2 });
    expect(stopped).toEqual(Array(count).fill(`web within ${seconds}`));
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

it('an app that is slow to restart delays neither the start nor the retry of another app', async () => {
  const enforcer = createLeaseEnforcer(async (apps) => ({ ran: [...apps], failed: [] }), {
    error: () => undefined,
  });
  await enforcer.stopAll(['slow', 'quick'], 5_000);
  const attempts: string[] = [];
  const start = (app: string, _signal: AbortSignal, stoppedAt?: number) => {
    attempts.push(`${app} ${typeof stoppedAt}`);
    return app === 'slow' ? new Promise<boolean>(() => undefined) : Promise.resolve(false);
  };
  const { signal } = new AbortController();
  await enforcer.startAgain(start, signal);
  await enforcer.startAgain(start, signal);
  expect(attempts).toEqual(['slow number', 'quick number', 'quick number']);
});
