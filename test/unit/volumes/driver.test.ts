import { link, mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { Agent, request } from 'node:http';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import {
  type DriverDeps,
  type DriverSocket,
  driverSocketPath,
  serveDriver,
  volumeDriver,
} from '../../../src/volumes/driver.ts';
import { assertVolumeName } from '../../../src/volumes/snapshot-name.ts';
import { badInputs, httpRequest, sendAll } from '../../support/bad-input.ts';

const NAME = 'anybox/buttervolume:latest';
let folder: string;
let served: DriverSocket | null;
let volumes: Map<string, boolean>;
let mayMount: DriverDeps['mayMount'];
let mayCreate: DriverDeps['mayCreate'];
let agent: Agent;

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'covey-driver-'));
  volumes = new Map();
  mayMount = async () => undefined;
  mayCreate = async () => undefined;
  agent = new Agent({ keepAlive: true });
  served = await serveDriver(NAME, volumeDriver(deps()), { folder });
});
afterEach(async () => {
  agent.destroy();
  await served?.close();
  await rm(folder, { recursive: true });
});

/**
 * A store in memory; the one on BTRFS is driven through the same protocol in the integration test.
 */
function deps(): DriverDeps {
  const volumePath = (volume: string) => {
    assertVolumeName(volume);
    return `/store/${volume}`;
  };
  return {
    mayMount: (volume) => mayMount(volume),
    mayCreate: (volume) => mayCreate(volume),
    log: { info: () => undefined, error: () => undefined },
    store: {
      volumePath,
      create: async (volume, options) => {
        volumePath(volume);
        if (volumes.has(volume)) return false;
        volumes.set(volume, options?.copyOnWrite ?? true);
        return true;
      },
      remove: async (volume) => volumes.delete(volume),
      exists: async (volume) => volumePath(volume) !== '' && volumes.has(volume),
      list: async () => [...volumes.keys()],
      root: '/store',
      // Nobody's data: what is kept of others when they go is a matter of BTRFS.
      provisional: async () => [...volumes.keys()],
      snapshots: async () => [],
      snapshot: async (volume) => volume,
    },
  };
}

function call(
  name: string,
  body: unknown = {},
  method = 'POST',
): Promise<{ status: number; body: Record<string, unknown> }> {
  return new Promise((resolve, reject) => {
    const sent = typeof body === 'string' ? body : JSON.stringify(body);
    const socketPath = path.join(folder, `${NAME}.sock`);
    const call = request({ socketPath, path: `/${name}`, method, agent }, (response) => {
      let text = '';
      response.on('data', (chunk) => {
        text += chunk;
      });
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body: JSON.parse(text) }));
    });
    call.on('error', reject);
    call.end(sent);
  });
}

const answer = async (name: string, body?: unknown) => {
  const { status, body: said } = await call(name, body);
  expect(status).toBe(200);
  return said;
};

describe('the protocol', () => {
  it("activates, with Docker's body of null, and tells its scope", async () => {
    expect(await answer('Plugin.Activate', 'null')).toEqual({ Err: '', Implements: ['VolumeDriver'] });
    expect(await answer('Plugin.Activate', '')).toMatchObject({ Implements: ['VolumeDriver'] });
    expect(await answer('VolumeDriver.Capabilities')).toEqual({ Err: '', Capabilities: { Scope: 'local' } });
  });

  it('creates again and again, finds, lists, mounts, unmounts and removes', async () => {
    for (let i = 0; i < 2; i++)
      expect(await answer('VolumeDriver.Create', { Name: 'db', Opts: null })).toEqual({ Err: '' });
    expect(await answer('VolumeDriver.Get', { Name: 'db' })).toEqual({
      Err: '',
      Volume: { Name: 'db', Mountpoint: '/store/db', Status: {} },
    });
    expect(await answer('VolumeDriver.List')).toEqual({
      Err: '',
      Volumes: [{ Name: 'db', Mountpoint: '/store/db' }],
    });
    expect(await answer('VolumeDriver.Path', { Name: 'db' })).toEqual({ Err: '', Mountpoint: '/store/db' });
    expect(await answer('VolumeDriver.Mount', { Name: 'db', ID: 'x' })).toEqual({
      Err: '',
      Mountpoint: '/store/db',
    });
    expect(await answer('VolumeDriver.Unmount', { Name: 'db', ID: 'x' })).toEqual({ Err: '' });
    for (let i = 0; i < 2; i++)
      expect(await answer('VolumeDriver.Remove', { Name: 'db' })).toEqual({ Err: '' });
    expect(volumes.size).toBe(0);
  });

  it.each([
    ['false', false],
    ['False', false],
    ['true', true],
    ['1', true],
  ])('takes copyonwrite=%s', async (value, expected) => {
    await answer('VolumeDriver.Create', { Name: 'db', Opts: { copyonwrite: value } });
    expect(volumes.get('db')).toBe(expected);
  });

  it.each([
    ['VolumeDriver.Create', { Name: 'a@b' }, 'it contains "@"'],
    ['VolumeDriver.Create', { Name: '' }, 'The volume name "" is invalid: it is empty.'],
    ['VolumeDriver.Create', { Name: '../up' }, 'it contains "/"'],
    [
      'VolumeDriver.Create',
      { Name: 'db', Opts: { copyonwrite: 'maybe' } },
      'The volume option `copyonwrite` must be true or false, not "maybe".',
    ],
    ['VolumeDriver.Create', { Name: 3 }, 'The request to the volume driver is malformed'],
    ['VolumeDriver.Create', 'no json', 'The request to the volume driver is not valid JSON'],
    [
      'VolumeDriver.Create',
      `{"Name":"${'x'.repeat(70_000)}"}`,
      'The request to the volume driver is larger than 65536 bytes',
    ],
    ['VolumeDriver.Mount', { Name: 'nothing' }, 'Volume nothing does not exist on this node.'],
    ['VolumeDriver.Path', { Name: 'nothing' }, 'Volume nothing does not exist'],
    ['VolumeDriver.Get', { Name: 'nothing' }, 'Volume nothing does not exist'],
  ])('%s %j says what is wrong', async (name, body, why) => {
    expect(await answer(name, body)).toEqual({ Err: expect.stringContaining(why) });
  });

  it('asks before it mounts, and passes the refusal on', async () => {
    volumes.set('db', true);
    mayMount = async (volume) => {
      throw new CoveyError('refused', `${volume} belongs to node2`, { hint: 'Deploy it here first' });
    };
    expect(await answer('VolumeDriver.Mount', { Name: 'db' })).toEqual({
      Err: 'db belongs to node2. Deploy it here first',
    });
  });

  it('asks before it makes a volume that is not there, unless an empty one is meant', async () => {
    mayCreate = async (volume) => {
      throw new CoveyError('refused', `${volume} is gone`, { hint: 'Restore it' });
    };
    volumes.set('there', true);
    const create = (Name: string, Opts: object = {}) => answer('VolumeDriver.Create', { Name, Opts });
    expect(await create('there')).toEqual({ Err: '' });
    for (const options of [{}, { copyonwrite: 'false' }, { empty: 'false' }])
      expect(await create('db', options)).toEqual({ Err: 'db is gone. Restore it' });
    expect(await create('db', { empty: 'yes' })).toEqual({
      Err: 'The volume option `empty` must be true or false, not "yes".',
    });
    expect([...volumes]).toEqual([['there', true]]);
    expect(await create('db', { empty: 'true', copyonwrite: 'false' })).toEqual({ Err: '' });
    expect(volumes.get('db')).toBe(false);
  });

  it('does not know other calls', async () => {
    expect((await call('VolumeDriver.Explode')).status).toBe(404);
    expect((await call('VolumeDriver.List', '', 'GET')).status).toBe(404);
  });
});

describe('the socket', () => {
  it('is for root alone', async () => {
    expect(((await stat(path.join(folder, `${NAME}.sock`))).mode & 0o777).toString(8)).toBe('600');
  });

  it('is not taken from a living server, which goes on', async () => {
    await expect(serveDriver(NAME, () => undefined, { folder })).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringContaining('Another process already serves the volume driver'),
      hint: expect.stringContaining('Buttervolume'),
    });
    expect(await answer('VolumeDriver.Capabilities')).toMatchObject({ Err: '' });
  });

  it('of a crashed server is replaced', async () => {
    const stale = path.join(folder, 'gone.sock');
    await leaveSocket(stale);
    const replaced = await serveDriver('gone', volumeDriver(deps()), { folder });
    await replaced.close();
    await expect(stat(stale)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('does not replace a file', async () => {
    await writeFile(path.join(folder, 'file.sock'), 'x');
    await expect(serveDriver('file', () => undefined, { folder })).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringContaining('file.sock exists and is not a socket'),
    });
  });

  it('waits for a running call when it closes', async () => {
    volumes.set('db', true);
    const asked = Promise.withResolvers<void>();
    const go = Promise.withResolvers<void>();
    mayMount = async () => {
      asked.resolve();
      await go.promise;
    };
    const mounting = answer('VolumeDriver.Mount', { Name: 'db' });
    await asked.promise;
    let closed = false;
    const closing = served?.close().then(() => {
      closed = true;
    });
    served = null;
    // A round trip through the event loop's poll phase: an unfinished close would show here.
    await stat(folder);
    expect(closed).toBe(false);
    go.resolve();
    expect(await mounting).toEqual({ Err: '', Mountpoint: '/store/db' });
    agent.destroy();
    await closing;
  });

  it.each(['', '..', 'a/../b', 'a/b/c', '/a', 'a b', 'x'.repeat(120)])('name %j is refused', (name) => {
    const why = name.length > 100 ? 'is too long for a Unix socket' : 'is not a valid volume driver name';
    expect(() => driverSocketPath(name)).toThrow(
      expect.objectContaining({ code: 'invalid', message: expect.stringContaining(why) }),
    );
  });

  it('lies where Docker looks', () => {
    expect(driverSocketPath(NAME)).toBe('/run/docker/plugins/anybox/buttervolume:latest.sock');
  });
});

/** A socket file that nobody listens on: hard-linked away while it is served, put back after. */
async function leaveSocket(at: string): Promise<void> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(`${at}.live`, resolve));
  await link(`${at}.live`, at);
  await new Promise((resolve) => server.close(resolve));
}

it('keeps serving after wrong, truncated, repeated and oversized requests', async () => {
  const valid = ['Create', 'Mount', 'Get', 'List'].map((name) =>
    httpRequest(`POST /VolumeDriver.${name}`, ['Host: plugin'], '{"Name":"data","Opts":{},"ID":"1"}'),
  );
  const inputs = badInputs(valid, 120);
  const socketPath = path.join(folder, `${NAME}.sock`);
  expect(await sendAll((onReady) => connect(socketPath, onReady), inputs)).toBe(inputs.length);
  expect(await call('VolumeDriver.Create', { Name: 'after' })).toMatchObject({ status: 200 });
  expect(volumes.has('after')).toBe(true);
});
