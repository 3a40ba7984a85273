import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Container, Engine } from '../../../../src/docker/engine.ts';
import { hangTimeoutOf, waitUntilHanging } from '../../../../src/engine/actions/hanging.ts';
import { healthStep, waitUntilUp } from '../../../../src/engine/actions/health.ts';
import type { StepFakes } from '../../../support/steps.ts';

const { signal } = new AbortController();
const sites = [{ container: 'foo-web-1', port: 80, http: true }];
const exited = (name: string, exitCode: number): Partial<Container> => ({
  id: name,
  name,
  number: 1,
  state: 'exited',
  exitCode,
});

/** Waits for an app that has these containers. */
function waitForApp(containers: readonly Partial<Container>[]) {
  const engine: Partial<Engine> = {
    containers: async () => containers as Container[],
    logs: async (id) => `last words of ${id}\n`,
  };
  const deps = { engine: engine as Engine, health: { timeout: 60_000, steady: 0 } };
  return waitUntilUp(deps, { project: 'foo', sites }, { signal, report: () => undefined });
}

it("fails at once if a site's container has exited, even with status 0", async () => {
  await expect(waitForApp([exited('foo-task-1', 0), exited('foo-web-1', 0)])).rejects.toMatchObject({
    code: 'failed',
    message: 'Container foo-web-1 exited with status 0.\n    last words of foo-web-1',
    hint: 'A site sends requests to this container, so it must keep running. Fix the release and deploy again.',
  });
});

it('quotes the last health check of a container that does not become healthy', async () => {
  const db = { id: 'db', name: 'db', state: 'running', health: 'unhealthy', complaint: 'no license' };
  const engine = { containers: async () => [db] } as unknown as Engine;
  const deps = { engine, health: { timeout: 1, steady: 0 } };
  await expect(
    waitUntilUp(deps, { project: 'foo', sites: [] }, { signal, report: () => undefined }),
  ).rejects.toThrow(
    'db did not become healthy within 0 s. The last health check of db failed.\n    no license',
  );
});

it("recognizes a site's container whatever number Compose gave it", async () => {
  await expect(waitForApp([{ ...exited('foo-web-2', 0), number: 2 }])).rejects.toThrow(
    'foo-web-2 exited with status 0',
  );
});

it('ignores a failed one-off container of `docker compose run`', async () => {
  const task = { ...exited('foo-web-run-1', 1), oneOff: true };
  await waitForApp([task, exited('foo-task-1', 0)]);
});

it('treats a container without a site as completed if it has exited with status 0', async () => {
  await waitForApp([exited('foo-task-1', 0)]);
});

it("probes a tenant's container on the tenant's network", async () => {
  const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const web = {
    id: 'w',
    name: 'foo-web-1',
    number: 1,
    state: 'running',
    health: 'none',
    startedAt: new Date(0),
    networks: { foo_default: '127.0.0.2', 'covey-tenant-alice': '127.0.0.1' },
  };
  const deps = {
    engine: { containers: async () => [web] } as unknown as Engine,
    health: { timeout: 5_000, steady: 0 },
  };
  const target = { project: 'foo', sites: [{ container: 'foo-web-1', port, http: true }] };
  expect(await waitUntilUp(deps, target, { signal, report: () => undefined })).toEqual([web]);
});

describe('a healthcheck that allows more time than health.timeout', () => {
  /**
   * Waits for a database that becomes healthy after `healthyAfter` milliseconds, and for a web
   * container that follows `settled` milliseconds later. Returns the elapsed time.
   */
  async function timeUntilUp(
    healthyAfter: number,
    { timeout = 250, settled = 0, isUrgent = false } = {},
  ): Promise<number> {
    const startedAt = new Date();
    const since = () => Date.now() - startedAt.getTime();
    const db = { id: 'db', name: 'db', state: 'running', startedAt, healthTimeoutMs: 900, restarts: 0 };
    const web = { ...db, id: 'web', name: 'web', healthTimeoutMs: 0 };
    const containers = async () => [
      { ...db, health: since() < healthyAfter ? 'starting' : 'healthy' },
      { ...web, health: since() < healthyAfter + settled ? 'starting' : 'healthy' },
    ];
    const deps = { engine: { containers } as unknown as Engine, health: { timeout, steady: 0 } };
    await waitUntilUp(deps, { project: 'foo', sites: [], isUrgent }, { signal, report: () => undefined });
    return since();
  }

  it('extends the wait for its container and for containers that come up after it', async () => {
    expect(await timeUntilUp(600)).toBeGreaterThanOrEqual(600);
    expect(await timeUntilUp(600, { settled: 100 })).toBeGreaterThanOrEqual(700);
  });

  it('fails the step when its own time has run out', async () => {
    await expect(timeUntilUp(60_000)).rejects.toMatchObject({
      message: expect.stringMatching(/^db, web did not become healthy within 0\.9 s\.$/),
      hint: expect.stringContaining('start_period'),
    });
  });

  it('does not extend an urgent wait for the previous release', async () => {
    await expect(timeUntilUp(600, { isUrgent: true })).rejects.toThrow('within 0.3 s');
  });

  it('has no effect if health.timeout is raised above it', async () => {
    await expect(timeUntilUp(60_000, { timeout: 1_200 })).rejects.toThrow('within 1.2 s');
  });
});

describe('a release that does not respond while requests are held', () => {
  it.each<[string, [number, number | undefined], number | undefined]>([
    ['may hang until only the time for the undo is left', [30_000, 3_000], 15_000],
    ['may hang for longer if the hold is longer', [120_000, 12_000], 96_000],
    ['has no hang timeout if no requests are held', [30_000, undefined], undefined],
    ['may hang for at least 5 s', [30_000, 16_000], 5_000],
    ['has no hang timeout if an undo would come too late for the requests', [30_000, 18_001], undefined],
    ['has no hang timeout if the hold expired long ago', [30_000, 90_000], undefined],
    ['has no hang timeout if the hold is shorter than an undo', [10_000, 1_000], undefined],
  ])('%s', (_, given, hangTimeoutMs) => {
    expect(hangTimeoutOf(...given)).toBe(hangTimeoutMs);
  });

  const running = (more: Partial<Container> = {}): Partial<Container> => ({
    id: 'web',
    name: 'foo-web-1',
    number: 1,
    state: 'running',
    health: 'none',
    restarts: 0,
    ...more,
  });

  /**
   * Returns whether the release is considered to hang. `cpu` returns the total CPU time at each
   * poll, and `moved` returns the total disk bytes.
   */
  async function hangs(
    containers: readonly Partial<Container>[],
    cpu: (poll: number) => number | undefined,
    { moved = (): number => 0, hangTimeoutMs = 0, isSilent = (): boolean => true, isBlocked = false } = {},
  ): Promise<boolean> {
    const controller = new AbortController();
    let polls = 0;
    const engine: Pick<Engine, 'containers' | 'usage' | 'isBlocked'> = {
      isBlocked: async () => isBlocked,
      containers: async () => {
        polls += 1;
        if (polls > 30) controller.abort();
        return containers as Container[];
      },
      usage: async () => {
        const used = cpu(polls);
        return used === undefined ? undefined : { cpu: used, diskBytes: moved(), memory: 0 };
      },
    };
    const options = { project: 'foo', except: ['old'], hangTimeoutMs, isSilent };
    return waitUntilHanging(engine, options, controller.signal, { idle: 50, poll: 10 }).then(
      () => true,
      () => false,
    );
  }
  const idle = () => 500;
  const busy = () => performance.now();

  it.each<[string, Parameters<typeof hangs>, boolean]>([
    ['hangs if it is idle', [[running()], idle], true],
    [
      'hangs if it is idle and one of its tasks has completed',
      [[running(), exited('foo-task-1', 0)], idle],
      true,
    ],
    ['does not hang if it uses CPU', [[running()], busy], false],
    [
      'does not hang if it is waiting for a busy disk',
      [[running()], idle, { moved: () => performance.now() * 1_000 }],
      false,
    ],
    [
      'hangs if it only writes a log line now and then',
      [[running()], idle, { moved: () => performance.now() }],
      true,
    ],
    ['does not hang while it waits for a stalled disk', [[running()], idle, { isBlocked: true }], false],
    ['does not hang before the hang timeout', [[running()], idle, { hangTimeoutMs: 60_000 }], false],
    ['does not hang if all probed containers respond', [[running()], idle, { isSilent: () => false }], false],
    [
      'does not hang while a healthcheck is starting',
      [[running(), running({ health: 'starting' })], idle],
      false,
    ],
    [
      'does not hang while one of its containers is restarting',
      [[running({ state: 'restarting' })], idle],
      false,
    ],
    ['does not hang if Docker cannot measure its usage', [[running()], () => undefined], false],
    ['hangs once it stops using CPU', [[running()], (poll) => Math.min(poll, 10) * 100], true],
  ])('%s', async (_, args, given) => {
    expect(await hangs(...args)).toBe(given);
  });
});

it('reports that held requests get the maintenance page once the hold has timed out', async () => {
  const reported: string[] = [];
  const controller = new AbortController();
  const engine: Partial<Engine> = {
    containers: async () => [{ id: 'a', name: 'foo-web-1', number: 1, state: 'created' } as Container],
  };
  const deps = { engine: engine as Engine, health: { timeout: 60_000, steady: 0 } };
  const target = { project: 'foo', sites, holdEnds: Number.POSITIVE_INFINITY };
  const report = (line: string) => {
    reported.push(line);
    target.holdEnds = performance.now();
    if (reported.length === 2) controller.abort();
  };
  await expect(waitUntilUp(deps, target, { signal: controller.signal, report })).rejects.toThrow();
  expect(reported).toEqual([
    'waiting for foo-web-1',
    'waiting for foo-web-1; held requests have timed out and now get the maintenance page',
  ]);
});

describe('a container without a healthcheck or a site', () => {
  /**
   * Returns whether the step accepts a container that has been running for `uptimeMs` at every
   * poll.
   */
  async function passes(
    uptimeMs: number,
    { known, steady = 2_000, ...more }: Partial<Container> & { known?: object; steady?: number } = {},
  ): Promise<boolean> {
    const db = {
      id: 'db',
      name: 'foo-db-1',
      number: 1,
      service: 'db',
      imageId: 'sha256:1',
      networks: {},
      mounts: [],
    };
    const status = { state: 'running', health: 'none', restarts: 0, exitCode: 0, ...more };
    const containers = async () => [{ ...db, ...status, startedAt: new Date(Date.now() - uptimeMs) }];
    const deps = { engine: { containers }, health: { timeout: 0, steady }, cutover: { hold: 0, drain: 0 } };
    const { run } = healthStep;
    const action = { kind: 'health', folder: '/deploy/foo', project: 'foo', sites, ...(known && { known }) };
    const mandate = { app: 'foo', fence: 1, operation: 'o' };
    return run(deps as unknown as StepFakes, action as Parameters<typeof run>[1], {
      signal,
      mandate,
      report: () => undefined,
    }).then(
      () => true,
      ({ message }: Error) => {
        expect(message).toBe('foo-db-1 did not become healthy within 0 s.');
        return false;
      },
    );
  }
  const known = { db: 'sha256:1' };

  it.each<[string, Parameters<typeof passes>, boolean]>([
    ['is up after health.steady', [2_000], true],
    ['is not up earlier if no service has run before', [1_000], false],
    [
      'is not up earlier if only other services have run before',
      [1_000, { known: { web: 'sha256:1' } }],
      false,
    ],
    ['is up after 300 ms if it has run before with the same image', [300, { known }], true],
    ['is up after 300 ms if it is known to run with any image', [300, { known: { db: null } }], true],
    ['is not up before 300 ms even if it has run before', [100, { known }], false],
    ['is up before 300 ms if health.steady is shorter', [100, { known, steady: 100 }], true],
    ['gets the full wait if its image has changed', [1_000, { known: { db: 'sha256:2' } }], false],
    ['gets the full wait if it has restarted', [1_000, { known, restarts: 1 }], false],
    ['is up after health.steady even if it has restarted', [2_000, { known, restarts: 1 }], true],
    ['is not up before it is running', [2_000, { known, state: 'created' }], false],
    [
      'is not up if it does have a healthcheck that is still starting, even if it has run before',
      [2_000, { known, health: 'starting' }],
      false,
    ],
  ])('%s', async (_, args, isUp) => {
    expect(await passes(...args)).toBe(isUp);
  });
});
