import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Container, Engine } from '../../../../src/docker/engine.ts';
import { patienceOf, untilHanging } from '../../../../src/engine/actions/hanging.ts';
import { health, untilUp } from '../../../../src/engine/actions/health.ts';
import type { StepFakes } from '../../../support/steps.ts';

const { signal } = new AbortController();
const sites = [{ container: 'foo-web-1', port: 80, http: true }];
const ended = (name: string, exitCode: number): Partial<Container> => ({
  id: name,
  name,
  number: 1,
  state: 'exited',
  exitCode,
});

/** Waits for an app that has these containers. */
function gate(containers: readonly Partial<Container>[]) {
  const engine: Partial<Engine> = {
    containers: async () => containers as Container[],
    logs: async (id) => `last words of ${id}\n`,
  };
  const deps = { engine: engine as Engine, health: { timeout: 60_000, steady: 0 } };
  return untilUp(deps, { project: 'foo', sites }, { signal, report: () => undefined });
}

it('a container to which a site sends requests fails at once when it has ended, also with 0', async () => {
  await expect(gate([ended('foo-task-1', 0), ended('foo-web-1', 0)])).rejects.toMatchObject({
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
    untilUp(deps, { project: 'foo', sites: [] }, { signal, report: () => undefined }),
  ).rejects.toThrow(
    'db did not become healthy within 0 s. The last health check of db failed.\n    no license',
  );
});

it('by whichever number compose made it', async () => {
  await expect(gate([{ ...ended('foo-web-2', 0), number: 2 }])).rejects.toThrow(
    'foo-web-2 exited with status 0',
  );
});

it('a task that somebody runs meanwhile (docker compose run) is no part of the release', async () => {
  const task = { ...ended('foo-web-run-1', 1), oneOff: true };
  await gate([task, ended('foo-task-1', 0)]);
});

it('any other one that has ended with 0 counts as done', async () => {
  await gate([ended('foo-task-1', 0)]);
});

it('a container of a tenant is asked where the proxies reach it: on the network of its tenant', async () => {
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
  const asked = { project: 'foo', sites: [{ container: 'foo-web-1', port, http: true }] };
  expect(await untilUp(deps, asked, { signal, report: () => undefined })).toEqual([web]);
});

describe('a healthcheck that allows more time than the settings of the node', () => {
  /**
   * Waits for a database that is healthy so many milliseconds after its start, and for what runs
   * beside it.
   */
  async function starting(
    healthyAfter: number,
    { timeout = 250, settled = 0, isUrgent = false } = {},
  ): Promise<number> {
    const startedAt = new Date();
    const since = () => Date.now() - startedAt.getTime();
    const db = { id: 'db', name: 'db', state: 'running', startedAt, healthWithin: 900, restarts: 0 };
    const web = { ...db, id: 'web', name: 'web', healthWithin: 0 };
    const containers = async () => [
      { ...db, health: since() < healthyAfter ? 'starting' : 'healthy' },
      { ...web, health: since() < healthyAfter + settled ? 'starting' : 'healthy' },
    ];
    const deps = { engine: { containers } as unknown as Engine, health: { timeout, steady: 0 } };
    await untilUp(deps, { project: 'foo', sites: [], isUrgent }, { signal, report: () => undefined });
    return since();
  }

  it('is waited for, and so is what comes up after it', async () => {
    expect(await starting(600)).toBeGreaterThanOrEqual(600);
    expect(await starting(600, { settled: 100 })).toBeGreaterThanOrEqual(700);
  });

  it('is given up when its own time is over', async () => {
    await expect(starting(60_000)).rejects.toMatchObject({
      message: expect.stringMatching(/^db, web did not become healthy within 0\.9 s\.$/),
      hint: expect.stringContaining('start_period'),
    });
  });

  it('does not keep those who wait for the release before', async () => {
    await expect(starting(600, { isUrgent: true })).rejects.toThrow('within 0.3 s');
  });

  it('changes nothing where the settings give more', async () => {
    await expect(starting(60_000, { timeout: 1_200 })).rejects.toThrow('within 1.2 s');
  });
});

describe('a release that does not answer while requests wait', () => {
  it.each<[string, [number, number | undefined], number | undefined]>([
    ['has until there is only the time left to go back', [30_000, 3_000], 15_000],
    ['has longer where they wait longer', [120_000, 12_000], 96_000],
    ['has all the time that a release has where none wait', [30_000, undefined], undefined],
    ['has a few seconds at least', [30_000, 16_000], 5_000],
    ['has all the time also where giving up would come too late for them', [30_000, 18_001], undefined],
    ['and where they got the maintenance page long ago', [30_000, 90_000], undefined],
    ['and where they wait too shortly for that', [10_000, 1_000], undefined],
  ])('%s', (_, given, patience) => {
    expect(patienceOf(...given)).toBe(patience);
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
   * Whether it is given up; `cpu`: how long processors have worked by each look, `moved`: bytes to
   * and from disks.
   */
  async function hangs(
    containers: readonly Partial<Container>[],
    cpu: (look: number) => number | undefined,
    { moved = (): number => 0, patience = 0, isSilent = (): boolean => true } = {},
  ): Promise<boolean> {
    const over = new AbortController();
    let looks = 0;
    const engine: Pick<Engine, 'containers' | 'usage'> = {
      containers: async () => {
        looks += 1;
        if (looks > 30) over.abort();
        return containers as Container[];
      },
      usage: async () => {
        const used = cpu(looks);
        return used === undefined ? undefined : { cpu: used, moved: moved(), memory: 0 };
      },
    };
    const about = { project: 'foo', except: ['old'], patience, isSilent };
    return untilHanging(engine, about, over.signal, { idle: 50, poll: 10 }).then(
      () => true,
      () => false,
    );
  }
  const idle = () => 500;
  const busy = () => performance.now();

  it.each<[string, Parameters<typeof hangs>, boolean]>([
    ['is given up where it does nothing', [[running()], idle], true],
    ['also beside a task that has ended', [[running(), ended('foo-task-1', 0)], idle], true],
    ['is not where it works', [[running()], busy], false],
    [
      'is not where it waits for a disk, which works',
      [[running()], idle, { moved: () => performance.now() * 1_000 }],
      false,
    ],
    ['is where it writes a line now and then', [[running()], idle, { moved: () => performance.now() }], true],
    ['is not before its patience is over', [[running()], idle, { patience: 60_000 }], false],
    ['is not where all answer that are asked', [[running()], idle, { isSilent: () => false }], false],
    ['is not where a healthcheck speaks', [[running(), running({ health: 'starting' })], idle], false],
    [
      'is not while one of its containers is started again',
      [[running({ state: 'restarting' })], idle],
      false,
    ],
    ['is not where Docker cannot measure', [[running()], () => undefined], false],
    ['is when it has stopped working', [[running()], (look) => Math.min(look, 10) * 100], true],
  ])('%s', async (_, args, given) => {
    expect(await hangs(...args)).toBe(given);
  });
});

it('visitors are said to get the maintenance page once they have', async () => {
  const said: string[] = [];
  const over = new AbortController();
  const engine: Partial<Engine> = {
    containers: async () => [{ id: 'a', name: 'foo-web-1', number: 1, state: 'created' } as Container],
  };
  const deps = { engine: engine as Engine, health: { timeout: 60_000, steady: 0 } };
  const awaited = { project: 'foo', sites, holdEnds: performance.now() + 100 };
  const report = (_: number, line: string) => {
    said.push(line);
    if (said.length === 2) over.abort();
  };
  await expect(untilUp(deps, awaited, { signal: over.signal, report })).rejects.toThrow();
  expect(said).toEqual([
    'waiting for foo-web-1',
    'waiting for foo-web-1; held requests have timed out and now get the maintenance page',
  ]);
});

describe('a container without a healthcheck that no site asks', () => {
  /**
   * Whether the gate lets it pass that has run for so long, in milliseconds, whenever somebody
   * looks.
   */
  async function passes(
    ran: number,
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
    const is = { state: 'running', health: 'none', restarts: 0, exitCode: 0, ...more };
    const containers = async () => [{ ...db, ...is, startedAt: new Date(Date.now() - ran) }];
    const deps = { engine: { containers }, health: { timeout: 0, steady }, cutover: { hold: 0, drain: 0 } };
    const { run } = health;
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
    ['is up once it is steady', [2_000], true],
    ['is not before, where nothing is known', [1_000], false],
    ['is not before, where others are known', [1_000, { known: { web: 'sha256:1' } }], false],
    ['is up at once where it is known', [300, { known }], true],
    ['is up at once where it is known with any image', [300, { known: { db: null } }], true],
    ['has to have run for a moment all the same', [100, { known }], false],
    ['which is no longer than for others', [100, { known, steady: 100 }], true],
    ['is new with another image', [1_000, { known: { db: 'sha256:2' } }], false],
    ['is waited for where it has ended already', [1_000, { known, restarts: 1 }], false],
    ['is up with that once it is steady', [2_000, { known, restarts: 1 }], true],
    ['is not up before it runs', [2_000, { known, state: 'created' }], false],
    ['is up when it says so, known or not', [2_000, { known, health: 'starting' }], false],
  ])('%s', async (_, args, isUp) => {
    expect(await passes(...args)).toBe(isUp);
  });
});
