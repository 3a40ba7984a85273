import { once } from 'node:events';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { createServedRoutes, type QuarantinedPart } from '../../../src/cluster/served.ts';
import type { SourcesCache } from '../../../src/cluster/sources.ts';
import type { ClusterView, ViewSources } from '../../../src/cluster/view.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { createProxyRoutes } from '../../../src/proxy/routes.ts';
import { useVirtualTimers } from '../../support/virtual-timers.ts';

const sources = (index: number): ViewSources => ({
  apps: [
    {
      key: 'app/foo',
      value: JSON.stringify({ repo_url: 'https://git.example.com/foo', branch: 'm', master: 'n1' }),
      modifyIndex: index,
    },
  ],
  maintenance: [],
  members: [],
});
const generation = ({ apps }: ClusterView) => apps[0]?.index ?? 0;

/** Creates routes with a fake applier that the test controls through `state`. */
function setUp(remembered?: ClusterView) {
  const controller = new AbortController();
  onTestFinished(() => controller.abort());
  const applied: number[] = [];
  const saved: ViewSources[] = [];
  const log: { level: string; msg: string }[] = [];
  const state = {
    down: false,
    forgotten: 0,
    hangs: false,
    quarantines: [] as QuarantinedPart[],
    saving: async (): Promise<void> => undefined,
  };
  const applier: Pick<Applier, 'apply' | 'check' | 'invalidate'> = {
    apply: async (view, _, outdated) => {
      applied.push(generation(view));
      if (state.hangs && outdated) await once(outdated, 'abort');
      outdated?.throwIfAborted();
      if (state.down) throw new CoveyError('unavailable', 'nobody there');
      return state.quarantines;
    },
    check: async () => undefined,
    invalidate: () => {
      state.forgotten += 1;
    },
  };
  const lastKnown: SourcesCache = {
    load: async () => undefined,
    save: async (update) => {
      saved.push(update);
      await state.saving();
    },
  };
  const logger = createLogger({ level: 'info' }, { write: (line) => log.push(JSON.parse(line)) });
  const served = createServedRoutes();
  const routes = createProxyRoutes({
    node: 'n1',
    applier,
    served,
    lastKnown,
    logger,
    signal: controller.signal,
    remembered,
  });
  const reached = (index: number) => served.await('foo', index, AbortSignal.timeout(5_000));
  return { routes, served, state, applied, saved, log, controller, reached };
}

describe('routes', () => {
  it('have no view before the first sources', () => {
    expect(setUp().routes.view()).toBeUndefined();
  });

  it('retain the replacements of an app that the stored view lacks when a container changes', async () => {
    const { routes } = setUp({ apps: [], maintenance: new Set(), members: [] });
    const replacements = { names: { 'foo-web-1': ['replacement'] }, after: 0 };
    routes.update(sources(1));
    await routes.standIn('foo', replacements, AbortSignal.timeout(5_000));

    routes.containers([]);

    expect(routes.view()?.standIns).toEqual(new Map([['foo', replacements]]));
  });

  it('abort applying a view when a newer one arrives', async () => {
    const { routes, state, applied, reached } = setUp();
    state.hangs = true;
    routes.update(sources(7));
    await vi.waitFor(() => expect(applied).toEqual([7]));
    state.hangs = false;
    routes.update(sources(8));
    expect(await reached(8)).toBe('');
    expect(applied).toEqual([7, 8]);
  });

  it('apply the sources, report the served generation, and save the sources to disk', async () => {
    const { routes, served, saved, reached } = setUp();
    routes.update(sources(7));
    expect(await reached(7)).toBe('');
    expect(served.generation()).toBe(7);
    expect(generation(routes.view() as ClusterView)).toBe(7);
    expect(saved).toEqual([sources(7)]);
  });

  it('keep serving and log an error if the disk is full', async () => {
    const { routes, state, log, reached } = setUp();
    state.saving = async () => {
      throw new CoveyError('failed', 'no space left');
    };
    routes.update(sources(7));
    await reached(7);
    await vi.waitFor(() =>
      expect(log).toContainEqual(
        expect.objectContaining({ level: 'error', msg: expect.stringContaining('no space left') }),
      ),
    );
  });

  it('retry until the proxy is reachable', async () => {
    const { routes, state, applied, log, reached } = setUp();
    state.down = true;
    routes.update(sources(7));
    await vi.waitFor(() => expect(applied.length).toBeGreaterThan(1));
    state.down = false;
    await reached(7);
    expect(log).toContainEqual(
      expect.objectContaining({ level: 'warn', msg: expect.stringContaining('nobody there') }),
    );
  });

  /** Makes three attempts fail, and stops the clock before the next retry. */
  const failThreeTimes = async ({ state, applied, routes }: ReturnType<typeof setUp>) => {
    const time = useVirtualTimers();
    state.down = true;
    routes.update(sources(7));
    await time.runTo(1_000);
    expect(applied).toHaveLength(3);
    state.down = false;
  };

  it('apply a new view immediately, even during a backoff', async () => {
    const context = setUp();
    await failThreeTimes(context);
    context.routes.update(sources(8));
    await context.reached(8);
    expect(context.applied).toEqual([7, 7, 7, 8]);
  });

  it('are reapplied immediately when a proxy has started', async () => {
    const context = setUp();
    await failThreeTimes(context);
    context.routes.reapply();
    await context.reached(7);
    expect(context.applied).toEqual([7, 7, 7, 7]);
    expect(context.state.forgotten).toBe(1);
  });

  it('apply nothing if a proxy starts before there is a view', () => {
    const { routes, applied, state } = setUp();
    routes.reapply();
    expect(applied).toEqual([]);
    expect(state.forgotten).toBe(1);
  });

  it('log a quarantine once, and again when its error changes', async () => {
    const { routes, state, log, reached } = setUp();
    const errors = () => log.filter(({ level }) => level === 'error').map(({ msg }) => msg);
    const prefix = 'The configuration of foo is in quarantine:';
    state.quarantines = [{ app: 'foo', part: 'caddy', error: 'line 3' }];
    routes.update(sources(7));
    expect(await reached(7)).toBe('line 3.');
    routes.update(sources(8));
    await reached(8);
    expect(errors()).toEqual([`${prefix} line 3`]);
    state.quarantines = [{ app: 'foo', part: 'caddy', error: 'line 4' }];
    routes.update(sources(9));
    await reached(9);
    expect(errors()).toEqual([`${prefix} line 3`, `${prefix} line 4`]);
  });

  it('apply and log nothing after the signal has aborted', async () => {
    const { routes, state, applied, log, controller } = setUp();
    state.down = true;
    controller.abort();
    routes.update(sources(7));
    await new Promise<void>((resolve) => setImmediate(resolve));
    expect(applied).toEqual([]);
    expect(log).toEqual([]);
  });
});
