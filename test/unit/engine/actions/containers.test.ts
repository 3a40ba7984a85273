import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { SEALED_FILE } from '../../../../src/docker/compose/sealed.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { bringUp, stopAll } from '../../../../src/engine/actions/containers.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';

const signal = new AbortController().signal;
const regainImage = () => Promise.reject(new Error('nothing is lost'));

/**
 * A release of `shop` with the services web and db in a folder, and these containers; a
 * `workingDir` is another one's.
 */
async function release(containers: Partial<Container>[], isSealed = false) {
  const folder = await mkdtemp(join(tmpdir(), 'covey-bring-up-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  if (isSealed) await writeFile(join(folder, SEALED_FILE), '{}');
  const all = containers.map((each) => ({
    id: `${each.service}`,
    name: `shop-${each.service}-1`,
    number: 1,
    workingDir: folder,
    oneOff: false,
    ...each,
  }));
  const did: string[] = [];
  const asked: string[] = [];
  const call =
    (what: string) =>
    async (
      _dir: string,
      _project: string,
      { services, anew }: { services?: string[]; anew?: boolean } = {},
    ) =>
      void did.push([what, ...(services ?? []), ...(anew ? ['anew'] : [])].join(' '));
  const compose = {
    images: async () => {
      asked.push('images');
      return { web: {}, db: {} };
    },
    start: call('start'),
    up: call('up'),
  } as unknown as StepFakes['compose'];
  const engine = {
    containers: async () => all,
    renameContainer: async (id: string, name: string) => void did.push(`${id} is ${name}`),
    removeContainer: async (id: string) => void did.push(`remove ${id}`),
  } as unknown as StepFakes['engine'];
  return { folder, did, asked, compose, engine };
}

const web = { service: 'web' };
const db = { service: 'db' };

it.each<[string, Partial<Container>[], string, { isSealed?: boolean; services?: string[] }?]>([
  ['of version 0.1.0 whose containers are all there is started as it is', [web, db], 'start'],
  ['of version 0.1.0 that lacks one is made anew', [web], 'up'],
  ['of version 0.1.0 is made anew beside a task of the service', [web, { ...db, oneOff: true }], 'up'],
  ['of version 0.1.0 takes no container of another release', [web, { ...db, workingDir: '/other' }], 'up'],
  ['of version 0.1.0 that never ran is made', [], 'up'],
  ['of which only some services are meant lacks no other', [web], 'start web', { services: ['web'] }],
  [
    'that comes to a further node takes no container of the one before',
    [{ ...web, workingDir: '/other' }],
    'up web anew',
    { isSealed: true, services: ['web'] },
  ],
  ['that is sealed goes by its file, whatever is there', [web, db], 'up', { isSealed: true }],
])('a release %s', async (_, containers, expected, { isSealed, services } = {}) => {
  const { folder, did, ...deps } = await release(containers, isSealed);
  await bringUp({ ...deps, regainImage }, { folder, project: 'shop', services }, { signal });
  expect(did).toEqual([expected]);
});

describe('a sealed release of which somebody has removed images', () => {
  const [WEB, DB] = ['1', '2'].map((digit) => `covey-kept/shop:${digit.repeat(64)}`) as [string, string];
  /** What Docker has, by names and ids, and what other nodes give. */
  async function node(here: string[], given: string[]) {
    const all = await release([], true);
    const images = new Set(here);
    const compose = {
      ...all.compose,
      images: async () => ({ web: { sealed: WEB }, db: { sealed: DB }, other: { sealed: undefined } }),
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
      if (given.includes(name)) images.add(name);
      return given.includes(name);
    };
    const start = () =>
      bringUp({ compose, engine, regainImage }, { folder: all.folder, project: 'shop' }, { signal });
    return { did: all.did, start };
  }

  it('takes them from another node, and gives those that are here their names back', async () => {
    const { did, start } = await node([`sha256:${'2'.repeat(64)}`], [WEB]);
    await start();
    expect(did).toEqual(['up', 'ask for web', 'up']);
  });

  it('says what is gone, and how it comes back, where no node has them', async () => {
    const { did, start } = await node([DB], []);
    await expect(start()).rejects.toMatchObject({
      code: 'not-found',
      message: `Image ${WEB} of service web is missing on this node, and no other node can send it.`,
      hint: expect.stringContaining('covey rollback'),
    });
    expect(did).toEqual(['up', 'ask for web']);
  });

  it('asks nobody where it is something else that fails', async () => {
    const { did, start } = await node([WEB, DB], []);
    await start();
    expect(did).toEqual(['up']);
    const all = await release([], true);
    const compose = {
      images: async () => ({ web: { sealed: WEB } }),
      up: () => Promise.reject(new CoveyError('failed', 'the port is taken')),
    } as unknown as StepFakes['compose'];
    const engine = { ...all.engine, imageId: async () => 'id' } as StepFakes['engine'];
    const regainImage = () => Promise.reject(new Error('asked'));
    const about = { folder: all.folder, project: 'shop' };
    await expect(bringUp({ compose, engine, regainImage }, about, { signal })).rejects.toThrow(
      'the port is taken',
    );
  });
});

it('what is started has the name that routes know', async () => {
  const { folder, did, ...deps } = await release([{ ...web, name: 'shop-web-2', number: 2 }, db]);
  await bringUp({ ...deps, regainImage }, { folder, project: 'shop' }, { signal });
  expect(did).toEqual(['start', 'web is shop-web-1']);
});

it('a start removes containers of the release before whose service is not to run any more, and those alone', async () => {
  const old = { workingDir: '/deploy/shop-old' };
  const { folder, did, ...deps } = await release(
    [
      { ...web, ...old },
      { ...old, service: 'tool' },
    ],
    true,
  );
  const { run } = actionsWith(deps as unknown as StepFakes);
  const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };
  await run({ kind: 'start', folder, project: 'shop', newVolumes: [] }, options);
  // compose replaces that of web by itself
  expect(did).toEqual(['remove tool', 'up']);
});

it('and asks compose for none where all run in any case: people wait meanwhile', async () => {
  const old = { workingDir: '/deploy/shop-old' };
  const started = async (services: object) => {
    const { folder, did, asked, ...deps } = await release(
      [
        { ...web, ...old },
        { ...db, ...old },
      ],
      true,
    );
    const sealed = { services, 'x-covey-source': { images: {}, logging: [] } };
    await writeFile(join(folder, SEALED_FILE), JSON.stringify(sealed));
    const { run } = actionsWith(deps as unknown as StepFakes);
    const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };
    await run({ kind: 'start', folder, project: 'shop', newVolumes: [] }, options);
    return [...asked, ...did];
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

/** An engine whose stops end when they are told to. */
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

it('what needs others is stopped before them, the rest at the same time', async () => {
  const { log, end, ...docker } = engine();
  const said: string[] = [];
  const all = [container('db'), container('mail'), container('web', 'db')];
  const stopping = stopAll(docker, all, { signal, beforeStop: async ({ name }) => void said.push(name) });
  await expect.poll(() => [...log].sort()).toEqual(['begin id-mail', 'begin id-web']);
  end('web');
  await expect.poll(() => log.slice(2)).toEqual(['end id-web', 'begin id-db']);
  end('mail');
  end('db');
  await stopping;
  expect(said.slice(0, 2).sort()).toEqual(['foo-mail-1', 'foo-web-1']);
  expect(said.slice(2)).toEqual(['foo-db-1']);
});

it('where one does not stop, what it needs goes on, and what is being stopped is waited for', async () => {
  const { log, end, ...docker } = engine();
  const all = [container('db'), container('mail'), container('web', 'db')];
  let ended = false;
  const stopping = stopAll(docker, all, { signal }).finally(() => {
    ended = true;
  });
  const failing = expect(stopping).rejects.toThrow('web does not stop');
  await expect.poll(() => log).toHaveLength(2);
  end('web', new Error('web does not stop'));
  await new Promise(setImmediate);
  expect(ended).toBe(false);
  end('mail');
  await failing;
  expect([...log].sort()).toEqual(['begin id-mail', 'begin id-web', 'end id-mail']);
});

it('who gives up waits for what is being stopped, since Docker goes on with it, and nothing further is stopped', async () => {
  const { log, end, ...docker } = engine();
  const caller = new AbortController();
  const asked: unknown[] = [];
  const stopContainer: typeof docker.stopContainer = (id, ...more: unknown[]) => {
    asked.push(...more);
    return docker.stopContainer(id);
  };
  const all = [container('db'), container('web', 'db')];
  let ended = false;
  const stopping = stopAll({ stopContainer }, all, { signal: caller.signal }).finally(() => {
    ended = true;
  });
  const failing = expect(stopping).rejects.toThrow('given up');
  await expect.poll(() => log).toHaveLength(1);
  caller.abort(new Error('given up'));
  await new Promise(setImmediate);
  expect(ended).toBe(false);
  end('web');
  await failing;
  expect(log).toEqual(['begin id-web', 'end id-web']);
  // The engine ends a call by its signal, and Docker would not hear of it.
  expect(asked.filter((each) => JSON.stringify(each)?.includes('signal'))).toEqual([]);
});
