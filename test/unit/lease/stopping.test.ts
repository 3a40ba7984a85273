import { setImmediate } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { createLeaseEnforcer } from '../../../src/lease/enforcer.ts';
import { createAppStopper } from '../../../src/lease/stopping.ts';
import { systemClock } from '../../../src/lib/clock.ts';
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
});

describe('restarting killed apps', () => {
  const { signal } = new AbortController();
  const mayRun = () => true;
  const createEnforcer = () =>
    createLeaseEnforcer({
      stop: async (apps) => ({ ran: [...apps], failed: [] }),
      freeze: async () => true,
      time: systemClock,
      logger: { info: () => undefined, warn: () => undefined, error: () => undefined },
    });

  it('starts an app again if it was killed once more during its start', async () => {
    const enforcer = createEnforcer();
    await enforcer.stop(['a'], 0);
    const first = Promise.withResolvers<boolean>();
    enforcer.startAgain(() => first.promise, mayRun, signal);
    await enforcer.stop(['a'], 0);
    first.resolve(true);
    const started: string[] = [];
    for (const _attempt of [1, 2]) {
      await setImmediate();
      enforcer.startAgain(async (app) => started.push(app) > 0, mayRun, signal);
    }
    expect(started).toEqual(['a']);
  });

  it('lets a slow app delay neither the start nor the retry of another app', async () => {
    const enforcer = createEnforcer();
    await enforcer.stop(['slow', 'quick'], 0);
    const attempts: string[] = [];
    const start = (app: string) => {
      attempts.push(app);
      return app === 'slow' ? new Promise<boolean>(() => undefined) : Promise.resolve(false);
    };
    for (const _attempt of [1, 2]) {
      enforcer.startAgain(start, mayRun, signal);
      await setImmediate();
    }
    expect(attempts).toEqual(['slow', 'quick', 'quick']);
  });
});
