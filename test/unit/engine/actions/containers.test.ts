import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { PINNED_FILE } from '../../../../src/docker/compose/pinned.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { startRelease } from '../../../../src/engine/actions/start-release.ts';
import { stopInDependencyOrder } from '../../../../src/engine/actions/stop-containers.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';

const signal = new AbortController().signal;
const regainImage = () => Promise.reject(new Error('nothing is lost'));

/**
 * Creates a release of `shop` with the services web and db, and with these containers. A container
 * that sets `workingDir` belongs to another release.
 */
async function release(containers: Partial<Container>[], isPinned = false) {
  const directory = await mkdtemp(join(tmpdir(), 'covey-bring-up-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  if (isPinned) await writeFile(join(directory, PINNED_FILE), '{}');
  const all = containers.map((each) => ({
    id: `${each.service}`,
    name: `shop-${each.service}-1`,
    number: 1,
    workingDir: directory,
    oneOff: false,
    ...each,
  }));
  const calls: string[] = [];
  const queries: string[] = [];
  const call =
    (what: string) =>
    async (
      _dir: string,
      _project: string,
      { services, forceRecreate }: { services?: string[]; forceRecreate?: boolean } = {},
    ) =>
      void calls.push([what, ...(services ?? []), ...(forceRecreate ? ['anew'] : [])].join(' '));
  const compose = {
    images: async () => {
      queries.push('images');
      return { web: {}, db: {} };
    },
    start: call('start'),
    up: call('up'),
  } as unknown as StepFakes['compose'];
  const engine = {
    containers: async () => all,
    renameContainer: async (id: string, name: string) => void calls.push(`${id} is ${name}`),
    removeContainer: async (id: string) => void calls.push(`remove ${id}`),
  } as unknown as StepFakes['engine'];
  return { folder: directory, did: calls, asked: queries, compose, engine };
}

const web = { service: 'web' };
const db = { service: 'db' };

it.each<[string, Partial<Container>[], string, { isSealed?: boolean; services?: string[] }?]>([
  ['of version 0.1.0 starts its existing containers if none is missing', [web, db], 'start'],
  ['of version 0.1.0 is recreated if a container is missing', [web], 'up'],
  [
    'of version 0.1.0 is recreated if a service has only a one-off container',
    [web, { ...db, oneOff: true }],
    'up',
  ],
  [
    'of version 0.1.0 does not reuse a container of another release',
    [web, { ...db, workingDir: '/other' }],
    'up',
  ],
  ['of version 0.1.0 that has never run is created', [], 'up'],
  [
    'that is limited to some services needs containers only for those',
    [web],
    'start web',
    { services: ['web'] },
  ],
  [
    "on an additional node recreates the previous release's containers",
    [{ ...web, workingDir: '/other' }],
    'up web anew',
    { isSealed: true, services: ['web'] },
  ],
  [
    'that is pinned is started from its pinned file, even if its containers exist',
    [web, db],
    'up',
    { isSealed: true },
  ],
])('a release %s', async (_, containers, expected, { isSealed: isPinned, services } = {}) => {
  const { folder, did: calls, ...deps } = await release(containers, isPinned);
  await startRelease({ ...deps, regainImage }, { folder, project: 'shop', services }, { signal });
  expect(calls).toEqual([expected]);
});

describe('starting a pinned release whose images were removed', () => {
  const [WEB, DB] = ['1', '2'].map((digit) => `covey-kept/shop:${digit.repeat(64)}`) as [string, string];
  /**
   * Returns a fake node. Its Docker has the names and IDs in `local`, and other nodes have
   * `remote`.
   */
  async function node(local: string[], remote: string[]) {
    const all = await release([], true);
    const images = new Set(local);
    const compose = {
      ...all.compose,
      images: async () => ({ web: { pinned: WEB }, db: { pinned: DB }, other: { pinned: undefined } }),
      up: async () => {
        all.did.push('up');
        if (!images.has(WEB) || !images.has(DB)) throw new CoveyError('failed', 'No such image');
      },
    } as unknown as StepFakes['compose'];
    const engine = {
      ...all.engine,
      imageId: async (name: string) => (images.has(name) ? 'id' : undefined),
      tagImage: async (id: string, name: string) => {
        if (!images.has(id)) throw new CoveyError('not-found', `no ${id}`);
        images.add(name);
      },
    } as StepFakes['engine'];
    const regainImage = async (name: string) => {
      all.did.push(`ask for ${name === WEB ? 'web' : 'db'}`);
      if (remote.includes(name)) images.add(name);
      return remote.includes(name);
    };
    const start = () =>
      startRelease({ compose, engine, regainImage }, { folder: all.folder, project: 'shop' }, { signal });
    return { did: all.did, start };
  }

  it('copies a lost image from another node, and retags one that is still here', async () => {
    const { did: calls, start } = await node([`sha256:${'2'.repeat(64)}`], [WEB]);
    await start();
    expect(calls).toEqual(['up', 'ask for web', 'up']);
  });

  it("fails with the image's name and a hint if no node has the image", async () => {
    const { did: calls, start } = await node([DB], []);
    await expect(start()).rejects.toMatchObject({
      code: 'not-found',
      message: `Image ${WEB} of service web is missing on this node, and no other node can send it.`,
      hint: expect.stringContaining('covey rollback'),
    });
    expect(calls).toEqual(['up', 'ask for web']);
  });

  it('contacts no other node if the start succeeds or fails for another reason', async () => {
    const { did: calls, start } = await node([WEB, DB], []);
    await start();
    expect(calls).toEqual(['up']);
    const all = await release([], true);
    const compose = {
      images: async () => ({ web: { pinned: WEB } }),
      up: () => Promise.reject(new CoveyError('failed', 'the port is taken')),
    } as unknown as StepFakes['compose'];
    const engine = { ...all.engine, imageId: async () => 'id' } as StepFakes['engine'];
    const regainImage = () => Promise.reject(new Error('asked'));
    const fetched = { folder: all.folder, project: 'shop' };
    await expect(startRelease({ compose, engine, regainImage }, fetched, { signal })).rejects.toThrow(
      'the port is taken',
    );
  });
});

it('renames a started container to the name that the routes use', async () => {
  const { folder, did: calls, ...deps } = await release([{ ...web, name: 'shop-web-2', number: 2 }, db]);
  await startRelease({ ...deps, regainImage }, { folder, project: 'shop' }, { signal });
  expect(calls).toEqual(['start', 'web is shop-web-1']);
});

it('the start step removes only the containers of services that the new release does not run', async () => {
  const old = { workingDir: '/deploy/shop-old' };
  const {
    folder,
    did: calls,
    ...deps
  } = await release(
    [
      { ...web, ...old },
      { ...old, service: 'tool' },
    ],
    true,
  );
  const { run } = actionsWith(deps as unknown as StepFakes);
  const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };
  await run({ kind: 'start', folder, project: 'shop', newVolumes: [] }, options);
  // Compose itself replaces the container of web.
  expect(calls).toEqual(['remove tool', 'up']);
});

it('the start step does not query Compose for the services if none of them is in a profile', async () => {
  const old = { workingDir: '/deploy/shop-old' };
  const started = async (services: object) => {
    const {
      folder,
      did: calls,
      asked: queries,
      ...deps
    } = await release(
      [
        { ...web, ...old },
        { ...db, ...old },
      ],
      true,
    );
    const pinned = { services, 'x-covey-source': { images: {}, logging: [] } };
    await writeFile(join(folder, PINNED_FILE), JSON.stringify(pinned));
    const { run } = actionsWith(deps as unknown as StepFakes);
    const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };
    await run({ kind: 'start', folder, project: 'shop', newVolumes: [] }, options);
    return [...queries, ...calls];
  };
  expect(await started({ web: {}, db: {}, more: {} })).toEqual(['up']);
  expect(await started({ web: {}, db: { profiles: ['later'] } })).toEqual(['images', 'up']);
});

const container = (service: string, ...dependsOn: string[]) =>
  ({
    id: `id-${service}`,
    name: `foo-${service}-1`,
    service,
    dependsOn,
    oneOff: false,
  }) as unknown as Container;

/** Returns a fake engine whose stops finish when the test calls `end`. */
function engine() {
  const log: string[] = [];
  const stops = new Map<string, PromiseWithResolvers<void>>();
  return {
    log,
    end: (service: string, error?: Error) => {
      const stop = stops.get(`id-${service}`);
      if (error) stop?.reject(error);
      else stop?.resolve();
    },
    stopContainer: async (id: string) => {
      log.push(`begin ${id}`);
      const stop = Promise.withResolvers<void>();
      stops.set(id, stop);
      await stop.promise;
      log.push(`end ${id}`);
    },
  };
}

it('stops containers before their dependencies, and unrelated containers in parallel', async () => {
  const { log, end, ...docker } = engine();
  const announced: string[] = [];
  const all = [container('db'), container('mail'), container('web', 'db')];
  const stopping = stopInDependencyOrder(docker, all, {
    signal,
    stop: ({ id, name }) => {
      announced.push(name);
      return docker.stopContainer(id);
    },
  });
  await expect.poll(() => [...log].sort()).toEqual(['begin id-mail', 'begin id-web']);
  end('web');
  await expect.poll(() => log.slice(2)).toEqual(['end id-web', 'begin id-db']);
  end('mail');
  end('db');
  await stopping;
  expect(announced.slice(0, 2).sort()).toEqual(['foo-mail-1', 'foo-web-1']);
  expect(announced.slice(2)).toEqual(['foo-db-1']);
});

it('after a failed stop, leaves the dependencies running and waits for the stops in progress', async () => {
  const { log, end, ...docker } = engine();
  const all = [container('db'), container('mail'), container('web', 'db')];
  let hasSettled = false;
  const stopping = stopInDependencyOrder(docker, all, { signal }).finally(() => {
    hasSettled = true;
  });
  const failing = expect(stopping).rejects.toThrow('web does not stop');
  await expect.poll(() => log).toHaveLength(2);
  end('web', new Error('web does not stop'));
  await new Promise(setImmediate);
  expect(hasSettled).toBe(false);
  end('mail');
  await failing;
  expect([...log].sort()).toEqual(['begin id-mail', 'begin id-web', 'end id-mail']);
});

it('after an abort, waits for the stops in progress and starts no further ones', async () => {
  const { log, end, ...docker } = engine();
  const caller = new AbortController();
  const extraArgs: unknown[] = [];
  const stopContainer: typeof docker.stopContainer = (id, ...more: unknown[]) => {
    extraArgs.push(...more);
    return docker.stopContainer(id);
  };
  const all = [container('db'), container('web', 'db')];
  let hasSettled = false;
  const stopping = stopInDependencyOrder({ stopContainer }, all, { signal: caller.signal }).finally(() => {
    hasSettled = true;
  });
  const failing = expect(stopping).rejects.toThrow('given up');
  await expect.poll(() => log).toHaveLength(1);
  caller.abort(new Error('given up'));
  await new Promise(setImmediate);
  expect(hasSettled).toBe(false);
  end('web');
  await failing;
  expect(log).toEqual(['begin id-web', 'end id-web']);
  // A signal would only abort the client's call, and Docker would continue the stop.
  expect(extraArgs.filter((each) => JSON.stringify(each)?.includes('signal'))).toEqual([]);
});
