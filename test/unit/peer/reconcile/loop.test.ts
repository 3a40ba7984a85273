import { expect, it, vi } from 'vitest';
import type { View } from '../../../../src/cluster/view.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { createLoop } from '../../../../src/peer/reconcile/loop.ts';
import { app, container, loopDeps, view } from './boot-node.ts';

const release = { commit: 'c' };

/** Node n1, whose containers come and go; what it does stands in `done`. */
function node(has: Parameters<typeof loopDeps>[0]) {
  const containers: Container[] = [];
  const changes = createWatched<void>(undefined);
  const done: string[] = [];
  const logged: string[] = [];
  const looked = { times: 0 };
  const stop = new AbortController();
  const loop = createLoop(
    loopDeps({
      changes,
      engine: {
        containers: async ({ project }: { project?: string } = {}) => {
          if (project === undefined) looked.times++;
          return containers.filter((each) => project === undefined || each.project === project);
        },
      },
      compose: {
        up: async (_folder: string, project: string) => {
          done.push(`start ${project}`);
          containers.push(container(`${project}-web`, project));
        },
      },
      leave: async (name: string) => void done.push(`leave ${name}`),
      logger: createLogger({ level: 'warn' }, { write: (line) => logged.push(JSON.parse(line).msg) }),
      ...has,
    }),
  );
  const running = loop.run(stop.signal);
  const end = async () => {
    stop.abort();
    await running;
  };
  const within = (check: () => void) => vi.waitFor(check, { timeout: 25_000, interval: 20 });
  /** Has it look twice: what the first look was for is done by then. */
  const again = async () => {
    for (let looks = 0; looks < 2; looks++) {
      const before = looked.times;
      changes.set();
      await within(() => expect(looked.times).toBeGreaterThan(before));
    }
  };
  return { loop, containers, changes, done, logged, looked, end, within, again };
}

it.concurrent('an app that an operation works on starts when that has ended, and then people decide what is stopped', async () => {
  let isLocked = true;
  const { loop, containers, done, end, within, again } = node({
    view: () => view(app('a', 'n1')),
    locks: { holder: async () => (isLocked ? { node: 'n2' } : undefined) },
  });
  await loop.begun;
  expect(done).toEqual([]);
  isLocked = false;
  await within(() => expect(done).toEqual(['start a']));
  const before = containers.splice(0);
  containers.push(...before.map((each) => ({ ...each, state: 'exited' })));
  await again();
  await end();
  expect(done).toEqual(['start a']);
});

it.concurrent('an app starts that people give back to this node by an older record, and none that a record by hand gives it', async () => {
  const others = view(app('a', 'n2'), app('b', 'n2'));
  const dispute = { app: 'a', known: '', said: '', index: 1 };
  let now: View = { ...others, disputes: [dispute] };
  const { loop, done, end, within, again } = node({ view: () => now });
  await loop.begun;
  await again();
  expect(done).toEqual([]);
  now = view(app('a', 'n1'), app('b', 'n1'));
  await again();
  await within(() => expect(done).toEqual(['start a']));
  await again();
  await end();
  expect(done).toEqual(['start a']);
});

it.concurrent('covey itself starts again what it has stopped', async () => {
  const { loop, containers, done, end } = node({ view: () => view(app('a', 'n1'), app('b', 'n2')) });
  await loop.begun;
  containers.splice(0);
  const { signal } = new AbortController();
  expect(await loop.start('a', signal)).toBe(true);
  // That is no longer its to do.
  expect(await loop.start('b', signal)).toBe(true);
  expect(done).toEqual(['start a', 'start a']);
  await end();
});

it.concurrent('what the lease had stopped is not up yet where an operation has started it: that may be undone', async () => {
  const unrecorded = new Set(['a']);
  const { loop, containers, done, end } = node({
    view: () => view(app('a', 'n1')),
    isUnrecorded: (name: string) => unrecorded.has(name),
  });
  await loop.begun;
  containers.push(container('a-web', 'a'));
  const { signal } = new AbortController();
  expect(await loop.startWithLease('a', signal)).toBe(false);
  containers.splice(0);
  unrecorded.clear();
  expect(await loop.startWithLease('a', signal)).toBe(true);
  expect(done).toEqual(['start a']);
  await end();
});

it.concurrent('what covey has stopped waits for no other start, and is left to who asks for it', async () => {
  const pulling = Promise.withResolvers<void>();
  let fails = false;
  const started: string[] = [];
  const { loop, containers, looked, end, within, again } = node({
    view: () => view(app('a', 'n1'), app('b', 'n1')),
    compose: {
      up: async (_folder: string, project: string) => {
        started.push(project);
        if (project === 'b') await pulling.promise;
        if (fails && project === 'a') throw new CoveyError('failed', 'no such image');
      },
      images: async () => ({}),
    },
  });
  containers.push(container('a-web', 'a'));
  await within(() => expect(started).toEqual(['b']));
  containers.splice(0);
  const { signal } = new AbortController();
  expect(await loop.start('a', signal)).toBe(true);
  fails = true;
  expect(await loop.start('a', signal)).toBe(false);
  pulling.resolve();
  // It looks by itself when what has failed is due again.
  const before = looked.times;
  await within(() => expect(looked.times).toBeGreaterThan(before + 1));
  await again();
  expect(started).toEqual(['b', 'a', 'a']);
  await end();
});

it.concurrent('a release that takes hours to come holds up nothing else', async () => {
  const fetching = Promise.withResolvers<void>();
  const { containers, changes, done, end, within } = node({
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
  await within(() => expect(done).toEqual(['fetch a']));
  containers.push(container('b-web', 'b', { workingDir: '/deploy/b-old' }));
  changes.set();
  await within(() => expect(done).toEqual(['fetch a', 'leave b']));
  fetching.resolve();
  await end();
});

it.concurrent('what does not go though all went well is tried again after a while, not all the time', async () => {
  const { containers, changes, done, end, within, again } = node({
    view: () => view(app('a', 'n2', release)),
  });
  containers.push(container('a-web', 'a', { workingDir: '/deploy/a-old', state: 'exited' }));
  changes.set();
  await within(() => expect(done).toEqual(['leave a']));
  await again();
  await end();
  expect(done).toEqual(['leave a']);
});

it.concurrent('what changes while it looks is looked at next', async () => {
  let looks = 0;
  const { changes, looked, end, within } = node({
    view: () => view(app('a', 'n2', release)),
    deployments: async () => {
      looks += 1;
      if (looks === 1) changes.set();
      return () => [];
    },
  });
  await within(() => expect(looked.times).toBe(2));
  await end();
});

it.concurrent('where nothing changes it does not look', async () => {
  const { loop, looked, end } = node({ view: () => view(app('a', 'n2', release)) });
  await loop.begun;
  const other = node({
    view: () => view(app('a', 'n1')),
    lease: { covers: () => true, forbids: () => true },
  });
  // By then that one has looked again, since nobody tells it of the lease.
  await other.within(() => expect(other.looked.times).toBeGreaterThanOrEqual(3));
  expect(looked.times).toBeLessThanOrEqual(2);
  await Promise.all([end(), other.end()]);
});

it.concurrent('an error is told once, however often it is tried again, and a look that fails ends nothing', async () => {
  let isBroken = true;
  const { logged, done, end, within } = node({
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
  await within(() => expect(logged).toEqual(['Cannot inspect the apps on this node: no such disk']));
  isBroken = false;
  await within(() => expect(done).toEqual(['try', 'try']));
  await end();
  expect(logged.slice(1)).toEqual(['Cannot start the app: no such image.']);
});

it.concurrent('who waits for the first look is let go where the peer stops before it', async () => {
  const loop = createLoop(loopDeps({ view: () => undefined }));
  await loop.run(AbortSignal.abort());
  await loop.begun;

  const { loop: other, end } = node({ view: () => undefined });
  await end();
  await other.begun;
});
