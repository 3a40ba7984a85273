import { expect, it, vi } from 'vitest';
import type { ClusterView } from '../../../../src/cluster/view.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { createReconcileLoop } from '../../../../src/peer/reconcile/loop.ts';
import { app, container, loopDeps, view } from './loop-fixture.ts';

const release = { commit: 'c' };

/** Starts the loop of node n1, whose containers a test can change. `done` lists its actions. */
function node(overrides: Parameters<typeof loopDeps>[0]) {
  const containers: Container[] = [];
  const changes = createWatched<void>(undefined);
  const done: string[] = [];
  const logged: string[] = [];
  const passes = { times: 0 };
  const stop = new AbortController();
  const loop = createReconcileLoop(
    loopDeps({
      changes,
      engine: {
        containers: async ({ project }: { project?: string } = {}) => {
          if (project === undefined) passes.times++;
          return containers.filter((each) => project === undefined || each.project === project);
        },
      },
      compose: {
        up: async (_directory: string, project: string) => {
          done.push(`start ${project}`);
          containers.push(container(`${project}-web`, project));
        },
      },
      leave: async (name: string) => void done.push(`leave ${name}`),
      logger: createLogger({ level: 'warn' }, { write: (line) => logged.push(JSON.parse(line).msg) }),
      ...overrides,
    }),
  );
  const running = loop.run(stop.signal);
  const end = async () => {
    stop.abort();
    await running;
  };
  const eventually = (check: () => void) => vi.waitFor(check, { timeout: 25_000, interval: 20 });
  /** Triggers two passes, so that the work of the first one has finished. */
  const runTwoPasses = async () => {
    for (let count = 0; count < 2; count++) {
      const before = passes.times;
      changes.set();
      await eventually(() => expect(passes.times).toBeGreaterThan(before));
    }
  };
  return {
    loop,
    containers,
    changes,
    done,
    logged,
    passes,
    end,
    eventually,
    runTwoPasses,
  };
}

it.concurrent('starts a locked app once the lock is released, and does not restart it after a user stops it', async () => {
  let isLocked = true;
  const { loop, containers, done, end, eventually, runTwoPasses } = node({
    view: () => view(app('a', 'n1')),
    locks: { holder: async () => (isLocked ? { node: 'n2' } : undefined) },
  });
  await loop.ready;
  expect(done).toEqual([]);
  isLocked = false;
  await eventually(() => expect(done).toEqual(['start a']));
  const before = containers.splice(0);
  containers.push(...before.map((each) => ({ ...each, state: 'exited' })));
  await runTwoPasses();
  await end();
  expect(done).toEqual(['start a']);
});

it.concurrent('starts an app that a resolved record conflict returns to this node, but not one assigned by a manual edit', async () => {
  const others = view(app('a', 'n2'), app('b', 'n2'));
  const dispute = { app: 'a', known: '', inConsul: '', index: 1 };
  let now: ClusterView = { ...others, disputes: [dispute] };
  const { loop, done, end, eventually, runTwoPasses } = node({ view: () => now });
  await loop.ready;
  await runTwoPasses();
  expect(done).toEqual([]);
  now = view(app('a', 'n1'), app('b', 'n1'));
  await runTwoPasses();
  await eventually(() => expect(done).toEqual(['start a']));
  await runTwoPasses();
  await end();
  expect(done).toEqual(['start a']);
});

it.concurrent('restarts an app that covey has stopped, if this node is its master', async () => {
  const { loop, containers, done, end } = node({ view: () => view(app('a', 'n1'), app('b', 'n2')) });
  await loop.ready;
  containers.splice(0);
  const { signal } = new AbortController();
  expect(await loop.start('a', signal)).toBe(true);
  // This node is not the master of b, so there is nothing to do.
  expect(await loop.start('b', signal)).toBe(true);
  expect(done).toEqual(['start a', 'start a']);
  await end();
});

it.concurrent('does not report an app as restarted while an uncommitted operation has it running', async () => {
  const unrecorded = new Set(['a']);
  const { loop, containers, done, end } = node({
    view: () => view(app('a', 'n1')),
    isUnrecorded: (name: string) => unrecorded.has(name),
  });
  await loop.ready;
  containers.push(container('a-web', 'a'));
  const { signal } = new AbortController();
  expect(await loop.startWithLease('a', signal)).toBe(false);
  containers.splice(0);
  unrecorded.clear();
  expect(await loop.startWithLease('a', signal)).toBe(true);
  expect(done).toEqual(['start a']);
  await end();
});

it.concurrent('runs a requested restart without waiting for other starts, and leaves retries to the caller', async () => {
  const pulling = Promise.withResolvers<void>();
  let fails = false;
  const started: string[] = [];
  const { loop, containers, passes, end, eventually, runTwoPasses } = node({
    view: () => view(app('a', 'n1'), app('b', 'n1')),
    compose: {
      up: async (_directory: string, project: string) => {
        started.push(project);
        if (project === 'b') await pulling.promise;
        if (fails && project === 'a') throw new CoveyError('failed', 'no such image');
      },
      images: async () => ({}),
    },
  });
  containers.push(container('a-web', 'a'));
  await eventually(() => expect(started).toEqual(['b']));
  containers.splice(0);
  const { signal } = new AbortController();
  expect(await loop.start('a', signal)).toBe(true);
  fails = true;
  expect(await loop.start('a', signal)).toBe(false);
  pulling.resolve();
  // The loop runs another pass when the back-off of the failed start expires.
  const before = passes.times;
  await eventually(() => expect(passes.times).toBeGreaterThan(before + 1));
  await runTwoPasses();
  expect(started).toEqual(['b', 'a', 'a']);
  await end();
});

it.concurrent('continues with other work while a release is being fetched', async () => {
  const fetching = Promise.withResolvers<void>();
  const { containers, changes, done, end, eventually } = node({
    view: () => view(app('a', 'n2', { ...release, slave: 'n1' }), app('b', 'n2', release)),
    releases: {
      begin: () => undefined,
      isHere: async ({ name }: { name: string }) => name !== 'a',
      fetch: async (name: string) => {
        done.push(`fetch ${name}`);
        await fetching.promise;
      },
      failed: () => undefined,
    },
  });
  await eventually(() => expect(done).toEqual(['fetch a']));
  containers.push(container('b-web', 'b', { workingDir: '/deploy/b-old' }));
  changes.set();
  await eventually(() => expect(done).toEqual(['fetch a', 'leave b']));
  fetching.resolve();
  await end();
});

it.concurrent('does not immediately repeat a cleanup that succeeded but left containers behind', async () => {
  const { containers, changes, done, end, eventually, runTwoPasses } = node({
    view: () => view(app('a', 'n2', release)),
  });
  containers.push(container('a-web', 'a', { workingDir: '/deploy/a-old', state: 'exited' }));
  changes.set();
  await eventually(() => expect(done).toEqual(['leave a']));
  await runTwoPasses();
  await end();
  expect(done).toEqual(['leave a']);
});

it.concurrent('runs another pass if something changes during a pass', async () => {
  let count = 0;
  const { changes, passes, end, eventually } = node({
    view: () => view(app('a', 'n2', release)),
    deployments: async () => {
      count += 1;
      if (count === 1) changes.set();
      return () => [];
    },
  });
  await eventually(() => expect(passes.times).toBe(2));
  await end();
});

it.concurrent('runs no further passes while nothing changes', async () => {
  const { loop, passes, end } = node({ view: () => view(app('a', 'n2', release)) });
  await loop.ready;
  const other = node({
    view: () => view(app('a', 'n1')),
    lease: { covers: () => true, forbids: () => true },
  });
  // The other node polls because no event reports the lease, so this wait lets enough time pass.
  await other.eventually(() => expect(other.passes.times).toBeGreaterThanOrEqual(3));
  expect(passes.times).toBeLessThanOrEqual(2);
  await Promise.all([end(), other.end()]);
});

it.concurrent('continues after a failed pass, and logs a repeated error only once', async () => {
  let isBroken = true;
  const { logged, done, end, eventually } = node({
    view: () => view(app('a', 'n1')),
    deployments: async () => {
      if (isBroken) throw new CoveyError('failed', 'no such disk');
      return () => [];
    },
    compose: {
      up: async () => {
        done.push('try');
        throw new CoveyError('failed', 'no such image');
      },
      images: async () => ({}),
    },
  });
  await eventually(() => expect(logged).toEqual(['Cannot inspect the apps on this node: no such disk']));
  isBroken = false;
  await eventually(() => expect(done).toEqual(['try', 'try']));
  await end();
  expect(logged.slice(1)).toEqual(['Cannot start the app: no such image.']);
});

it.concurrent('resolves `ready` if the peer stops before the first pass', async () => {
  const loop = createReconcileLoop(loopDeps({ view: () => undefined }));
  await loop.run(AbortSignal.abort());
  await loop.ready;

  const { loop: other, end } = node({ view: () => undefined });
  await end();
  await other.ready;
});
