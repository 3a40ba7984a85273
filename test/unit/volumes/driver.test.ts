import { link, mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { Agent, request } from 'node:http';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import {
  createVolumeDriver,
  type DriverSocket,
  driverSocketPath,
  serveVolumeDriver,
  type VolumeDriverDeps,
} from '../../../src/volumes/driver.ts';
import { assertVolumeName } from '../../../src/volumes/snapshot-name.ts';
import { badInputs, httpRequest, sendAll } from '../../support/bad-input.ts';

const NAME = 'anybox/buttervolume:latest';
let directory: string;
let served: DriverSocket | null;
let volumes: Map<string, boolean>;
let mayMount: VolumeDriverDeps['mayMount'];
let mayCreate: VolumeDriverDeps['mayCreate'];
let agent: Agent;

beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'covey-driver-'));
  volumes = new Map();
  mayMount = async () => undefined;
  mayCreate = async () => undefined;
  agent = new Agent({ keepAlive: true });
  served = await serveVolumeDriver(NAME, createVolumeDriver(deps()), { directory });
});
afterEach(async () => {
  agent.destroy();
  await served?.close();
  await rm(directory, { recursive: true });
});

/** Uses an in-memory store. The integration test runs the same protocol against BTRFS. */
function deps(): VolumeDriverDeps {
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
      // All volumes are provisional, because the safety snapshot on removal needs BTRFS.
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
    const socketPath = path.join(directory, `${NAME}.sock`);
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

const expectResponse = async (name: string, body?: unknown) => {
  const { status, body: responseBody } = await call(name, body);
  expect(status).toBe(200);
  return responseBody;
};

describe('volume plugin protocol', () => {
  it('activates with a null or empty body, and reports its scope', async () => {
    expect(await expectResponse('Plugin.Activate', 'null')).toEqual({
      Err: '',
      Implements: ['VolumeDriver'],
    });
    expect(await expectResponse('Plugin.Activate', '')).toMatchObject({ Implements: ['VolumeDriver'] });
    expect(await expectResponse('VolumeDriver.Capabilities')).toEqual({
      Err: '',
      Capabilities: { Scope: 'local' },
    });
  });

  it('creates, gets, lists, mounts, unmounts and removes a volume, and tolerates repeated calls', async () => {
    for (let i = 0; i < 2; i++)
      expect(await expectResponse('VolumeDriver.Create', { Name: 'db', Opts: null })).toEqual({ Err: '' });
    expect(await expectResponse('VolumeDriver.Get', { Name: 'db' })).toEqual({
      Err: '',
      Volume: { Name: 'db', Mountpoint: '/store/db', Status: {} },
    });
    expect(await expectResponse('VolumeDriver.List')).toEqual({
      Err: '',
      Volumes: [{ Name: 'db', Mountpoint: '/store/db' }],
    });
    expect(await expectResponse('VolumeDriver.Path', { Name: 'db' })).toEqual({
      Err: '',
      Mountpoint: '/store/db',
    });
    expect(await expectResponse('VolumeDriver.Mount', { Name: 'db', ID: 'x' })).toEqual({
      Err: '',
      Mountpoint: '/store/db',
    });
    expect(await expectResponse('VolumeDriver.Unmount', { Name: 'db', ID: 'x' })).toEqual({ Err: '' });
    for (let i = 0; i < 2; i++)
      expect(await expectResponse('VolumeDriver.Remove', { Name: 'db' })).toEqual({ Err: '' });
    expect(volumes.size).toBe(0);
  });

  it.each([
    ['false', false],
    ['False', false],
    ['true', true],
    ['1', true],
  ])('accepts copyonwrite=%s', async (value, expected) => {
    await expectResponse('VolumeDriver.Create', { Name: 'db', Opts: { copyonwrite: value } });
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
  ])('responds to %s %j with a specific error', async (name, body, expected) => {
    expect(await expectResponse(name, body)).toEqual({ Err: expect.stringContaining(expected) });
  });

  it('returns the error of mayMount instead of mounting', async () => {
    volumes.set('db', true);
    mayMount = async (volume) => {
      throw new CoveyError('refused', `${volume} belongs to node2`, { hint: 'Deploy it here first' });
    };
    expect(await expectResponse('VolumeDriver.Mount', { Name: 'db' })).toEqual({
      Err: 'db belongs to node2. Deploy it here first',
    });
  });

  it('returns the error of mayCreate for a missing volume, unless the option empty is set', async () => {
    mayCreate = async (volume) => {
      throw new CoveyError('refused', `${volume} is gone`, { hint: 'Restore it' });
    };
    volumes.set('there', true);
    const create = (Name: string, Opts: object = {}) => expectResponse('VolumeDriver.Create', { Name, Opts });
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

  it('responds with 404 to an unknown call or method', async () => {
    expect((await call('VolumeDriver.Explode')).status).toBe(404);
    expect((await call('VolumeDriver.List', '', 'GET')).status).toBe(404);
  });
});

describe('driver socket', () => {
  it('is accessible only to its owner', async () => {
    expect(((await stat(path.join(directory, `${NAME}.sock`))).mode & 0o777).toString(8)).toBe('600');
  });

  it('is not taken over from a running server, which keeps serving', async () => {
    await expect(serveVolumeDriver(NAME, () => undefined, { directory })).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringContaining('Another process already serves the volume driver'),
      hint: expect.stringContaining('Buttervolume'),
    });
    expect(await expectResponse('VolumeDriver.Capabilities')).toMatchObject({ Err: '' });
  });

  it('replaces the socket of a crashed server', async () => {
    const stale = path.join(directory, 'gone.sock');
    await leaveSocket(stale);
    const replaced = await serveVolumeDriver('gone', createVolumeDriver(deps()), { directory });
    await replaced.close();
    await expect(stat(stale)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('does not replace a regular file', async () => {
    await writeFile(path.join(directory, 'file.sock'), 'x');
    await expect(serveVolumeDriver('file', () => undefined, { directory })).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringContaining('file.sock exists and is not a socket'),
    });
  });

  it('waits for a running call when it closes', async () => {
    volumes.set('db', true);
    const mountRequested = Promise.withResolvers<void>();
    const mountAllowed = Promise.withResolvers<void>();
    mayMount = async () => {
      mountRequested.resolve();
      await mountAllowed.promise;
    };
    const mounting = expectResponse('VolumeDriver.Mount', { Name: 'db' });
    await mountRequested.promise;
    let closed = false;
    const closing = served?.close().then(() => {
      closed = true;
    });
    served = null;
    // One round trip through the event loop's poll phase lets a premature close finish.
    await stat(directory);
    expect(closed).toBe(false);
    mountAllowed.resolve();
    expect(await mounting).toEqual({ Err: '', Mountpoint: '/store/db' });
    agent.destroy();
    await closing;
  });

  it.each(['', '..', 'a/../b', 'a/b/c', '/a', 'a b', 'x'.repeat(120)])(
    'rejects the driver name %j',
    (name) => {
      const expected =
        name.length > 100 ? 'is too long for a Unix socket' : 'is not a valid volume driver name';
      expect(() => driverSocketPath(name)).toThrow(
        expect.objectContaining({ code: 'invalid', message: expect.stringContaining(expected) }),
      );
    },
  );

  it("is in Docker's plugin directory", () => {
    expect(driverSocketPath(NAME)).toBe('/run/docker/plugins/anybox/buttervolume:latest.sock');
  });
});

/** Creates a socket file without a listener, as a hard link to a socket that is then closed. */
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
  const inputs = await badInputs(valid, 120);
  const socketPath = path.join(directory, `${NAME}.sock`);
  expect(await sendAll((onReady) => connect(socketPath, onReady), inputs)).toBe(inputs.length);
  expect(await call('VolumeDriver.Create', { Name: 'after' })).toMatchObject({ status: 200 });
  expect(volumes.has('after')).toBe(true);
});
