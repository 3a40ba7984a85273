import { mkdtemp, rm } from 'node:fs/promises';
import { createServer as createHttpServer, type ServerResponse } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type Docker from 'dockerode';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { parseContainer } from '../../../src/docker/containers.ts';
import { callDocker, dockerError } from '../../../src/docker/docker-call.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { splitImageName } from '../../../src/docker/images/image-name.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { tolerateStalls } from '../../../src/lib/stalls.ts';

let dir: string;
beforeEach(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'covey-engine-'));
});
afterEach(() => rm(dir, { recursive: true }));

describe('a Docker Engine whose socket does not exist', () => {
  it('fails every call as unavailable', async () => {
    const engine = createDockerEngine({ socket: path.join(dir, 'none.sock') });
    const unavailable = { code: 'unavailable', message: expect.stringContaining('none.sock') };
    await expect(engine.containers()).rejects.toMatchObject(unavailable);
    await expect(engine.stopContainer('x')).rejects.toMatchObject(unavailable);
    await expect(engine.removeVolume('x')).rejects.toMatchObject(unavailable);
    await expect(engine.exec('x', ['true'])).rejects.toMatchObject(unavailable);
    await expect(engine.networks()).rejects.toMatchObject(unavailable);
  });

  it('retries watching containers until the signal aborts', async () => {
    const engine = createDockerEngine({ socket: path.join(dir, 'none.sock') });
    const controller = new AbortController();
    const errors: CoveyError[] = [];
    const onError = (error: CoveyError) => {
      errors.push(error);
      if (errors.length === 2) controller.abort();
    };
    for await (const _ of engine.watchContainers({ signal: controller.signal, onError }))
      expect.unreachable();
    expect(errors.map(({ code }) => code)).toEqual(['unavailable', 'unavailable']);
  });
});

it("aborts a request to an unresponsive engine with the signal's reason", async () => {
  const socket = path.join(dir, 'silent.sock');
  const unresponsive = createServer((client) => client.resume());
  await new Promise<void>((resolve) => unresponsive.listen(socket, resolve));
  const engine = createDockerEngine({ socket });
  await expect(engine.containers({ signal: AbortSignal.timeout(50) })).rejects.toMatchObject({
    code: 'timeout',
  });
  const controller = new AbortController();
  const pending = engine.containers({ signal: controller.signal });
  controller.abort(new CoveyError('locked', 'the lock is gone'));
  await expect(pending).rejects.toMatchObject({ code: 'locked' });
  await new Promise((resolve) => unresponsive.close(resolve));
});

/** A fake Docker Engine with a handler for each path. Other paths get 404. */
async function fakeEngine(handlers: Record<string, (response: ServerResponse) => void>) {
  const socket = path.join(dir, 'fake.sock');
  const server = createHttpServer((request, response) => {
    const [, handler] = Object.entries(handlers).find(([part]) => request.url?.includes(part)) ?? [];
    if (handler) return handler(response);
    response.writeHead(404).end('{}');
  });
  server.on('upgrade', (_request, stream: Socket) => {
    stream.end('HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n');
  });
  await new Promise<void>((resolve) => server.listen(socket, resolve));
  onTestFinished(() => void server.close());
  return { socket, engine: createDockerEngine({ socket }) };
}

const json = (value: unknown) => (response: ServerResponse) => {
  response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(value));
};

it('reports a lost connection to a command', async () => {
  const { engine } = await fakeEngine({
    '/containers/c1/exec': json({ Id: 'e1' }),
    '/exec/e1/json': json({ ExitCode: null }),
  });
  await expect(engine.exec('c1', ['pg_dump'])).rejects.toMatchObject({
    code: 'failed',
    message: 'The connection to pg_dump in container c1 was lost before the command exited.',
  });
});

it('does not mistake a container name for the ID prefix of another container', async () => {
  const requests: string[] = [];
  const { engine } = await fakeEngine({
    '/containers/json': (response) => {
      requests.push(decodeURIComponent(response.req.url ?? ''));
      json([])(response);
    },
    // Docker treats an unknown name as an ID prefix.
    '/containers/db/json': json({ Id: 'db17', Name: '/other' }),
  });
  expect(await engine.container('db')).toBe(undefined);
  expect(await engine.container('shop.db')).toBe(undefined);
  expect(requests).toEqual([expect.stringContaining('"^db$"'), expect.stringContaining('"^shop[.]db$"')]);
});

it('reports a closed event stream and subscribes again', async () => {
  const { engine, socket } = await fakeEngine({
    '/events': (response) => response.writeHead(200).end(),
    '/containers/json': json([]),
  });
  const controller = new AbortController();
  const errors: CoveyError[] = [];
  const onError = (error: CoveyError) => {
    errors.push(error);
    if (errors.length === 2) controller.abort();
  };
  for await (const list of engine.watchContainers({ signal: controller.signal, onError }))
    expect(list).toEqual([]);
  const closedMessage = `Docker on ${socket} closed its event stream.`;
  expect(errors.map(({ message }) => message)).toEqual([closedMessage, closedMessage]);
});

it('stops a container whose grace period would overflow a timer', async () => {
  const { engine } = await fakeEngine({
    '/containers/c1/json': json({ Config: { StopTimeout: 3_600_000 } }),
    // An overflowed timer would fire before this response.
    '/containers/c1/stop': (response) => setTimeout(() => response.writeHead(204).end(), 50),
  });
  await engine.stopContainer('c1');
});

it('times out a Docker request that exceeds its deadline', async () => {
  const never = (signal: AbortSignal) =>
    new Promise<never>((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  const pending = callDocker('list containers', { socket: '/none', signal: undefined, timeoutMs: 10 }, never);
  await expect(pending).rejects.toMatchObject({
    code: 'timeout',
    message: 'Docker did not list containers within 0.01 s.',
  });
});

describe('parseContainer', () => {
  const info = {
    Id: 'abc',
    Name: '/foo-web-1',
    Image: 'sha256:1',
    RestartCount: 2,
    State: {
      Status: 'running',
      StartedAt: '2026-01-02T03:04:05.678Z',
      ExitCode: 0,
      Health: { Status: 'starting' },
    },
    Config: {
      Image: 'foo-web',
      Labels: {
        'com.docker.compose.project': 'foo',
        'com.docker.compose.service': 'web',
        'com.docker.compose.container-number': '2',
        'com.docker.compose.project.working_dir': '/deploy/foo-1',
        'com.docker.compose.depends_on': 'db:service_started:false,redis:service_healthy:true',
        'com.docker.compose.oneoff': 'True',
        'com.docker.swarm.service.name': 'shop',
      },
    },
    Mounts: [
      { Type: 'volume', Source: '/var/lib/v', Destination: '/v', RW: true },
      { Type: 'bind', Source: '/deploy/foo-1/conf', Destination: '/conf', RW: false },
      { Type: 'tmpfs', Source: '', Destination: '/tmp', RW: true },
    ],
    HostConfig: { RestartPolicy: { Name: 'unless-stopped' } },
    NetworkSettings: {
      Networks: {
        cluster_default: { IPAddress: '10.1.0.5', Aliases: ['web'], Links: ['db.foo:db'] },
        other: { IPAddress: '', Links: ['db.foo:db', 'foo-db-1:data'] },
        third: { IPAddress: '10.3.0.5', Aliases: null },
      },
    },
  } as unknown as Docker.ContainerInspectInfo;

  it.each([
    ['leader\n', 0, { role: 'leader', lag: 0 }],
    ['a warning\nreplica 1048576', 0, { role: 'replica', lag: 1_048_576 }],
    ['a leader', 0, undefined],
    ['leader', 1, undefined],
  ])(
    'parses the member role from the health check output %j with exit code %i',
    (Output, ExitCode, member) => {
      const health = {
        Status: 'healthy',
        Log: [
          { ExitCode: 1, Output: 'replica' },
          { ExitCode, Output },
        ],
      };
      const inspected = { ...info, State: { ...info.State, Health: health } } as Docker.ContainerInspectInfo;
      expect(parseContainer(inspected).member).toEqual(member);
    },
  );

  it.each([
    ['starting', 1, 'a warning\nno way to db\n\n', 'no way to db'],
    ['unhealthy', 7, '', undefined],
    ['starting', 0, 'well', undefined],
    ['healthy', 1, 'once', undefined],
  ])(
    'parses the health error of a %s container from exit code %i and output %j',
    (Status, ExitCode, Output, expected) => {
      const Health = { Status, Log: [{ ExitCode, Output }] };
      const inspected = { ...info, State: { ...info.State, Health } } as Docker.ContainerInspectInfo;
      expect(parseContainer(inspected).complaint).toBe(expected);
    },
  );

  it('returns the fields that the cluster uses', () => {
    expect(parseContainer(info)).toEqual({
      id: 'abc',
      endpoints: {
        cluster_default: { aliases: ['web'], links: ['db.foo:db'] },
        other: { aliases: [], links: ['db.foo:db', 'foo-db-1:data'] },
        third: { aliases: [], links: [] },
      },
      name: 'foo-web-1',
      project: 'foo',
      service: 'web',
      number: 2,
      workingDir: '/deploy/foo-1',
      dependsOn: ['db', 'redis'],
      oneOff: true,
      state: 'running',
      health: 'starting',
      healthTimeoutMs: 0,
      stopGraceSeconds: 10,
      networks: { cluster_default: '10.1.0.5', third: '10.3.0.5' },
      hostNetwork: false,
      aliases: { cluster_default: ['web', 'shop'], third: ['shop'] },
      links: ['db.foo:db', 'foo-db-1:data'],
      startedAt: new Date('2026-01-02T03:04:05.678Z'),
      restarts: 2,
      restartable: true,
      alwaysRestarted: true,
      exitCode: 0,
      image: 'foo-web',
      imageId: 'sha256:1',
      mounts: [
        { volume: true, source: '/var/lib/v', target: '/v', writable: true },
        { volume: false, source: '/deploy/foo-1/conf', target: '/conf', writable: false },
      ],
    });
  });

  it.each([
    ['', false, false],
    ['no', false, false],
    ['on-failure', true, false],
    ['unless-stopped', true, true],
    ['always', true, true],
  ])('derives the restart behavior from the policy "%s"', (Name, restartable, alwaysRestarted) => {
    const HostConfig = { RestartPolicy: { Name } };
    expect(parseContainer({ ...info, HostConfig } as Docker.ContainerInspectInfo)).toMatchObject({
      restartable,
      alwaysRestarted,
    });
  });

  it('parses a container that was never started and not created by compose', () => {
    const bare = {
      ...info,
      State: { Status: 'created', StartedAt: '0001-01-01T00:00:00Z', ExitCode: 0 },
      Config: { Image: 'x', Labels: null },
      HostConfig: { RestartPolicy: { Name: 'no' } },
      NetworkSettings: { Networks: null },
    } as unknown as Docker.ContainerInspectInfo;
    expect(parseContainer(bare)).toMatchObject({
      project: '',
      service: '',
      workingDir: '',
      dependsOn: [],
      oneOff: false,
      health: 'none',
      networks: {},
      startedAt: new Date(0),
      restartable: false,
      alwaysRestarted: false,
    });
  });
});

describe('splitImageName', () => {
  it.each([
    ['a', 'a', 'latest'],
    ['a:1', 'a', '1'],
    ['host:5000/a/b', 'host:5000/a/b', 'latest'],
    ['host:5000/a/b:1.2', 'host:5000/a/b', '1.2'],
  ])('splits %s into repository and tag', (name, repo, tag) =>
    expect(splitImageName(name)).toEqual({ repo, tag }),
  );
  it('rejects a name with a digest', () => {
    expect(() => splitImageName(`a@sha256:${'0'.repeat(64)}`)).toThrow(
      expect.objectContaining({
        code: 'invalid',
        message: expect.stringContaining(' as an image tag, because it contains a digest.'),
      }),
    );
  });
});

it('demultiplexes the frames of a log', async () => {
  const frame = (stream: number, text: string) => {
    const header = Buffer.alloc(8);
    header.writeUInt8(stream, 0);
    header.writeUInt32BE(Buffer.byteLength(text), 4);
    return Buffer.concat([header, Buffer.from(text)]);
  };
  const log = Buffer.concat([frame(1, 'out\n'), frame(2, 'errö\n')]);
  const { engine } = await fakeEngine({
    '/containers/c1/logs': (response) => response.writeHead(200).end(log),
    '/containers/c1/json': json({ Config: { Tty: false } }),
    '/containers/c2/logs': (response) => response.writeHead(200).end(),
    '/containers/c2/json': json({ Config: { Tty: false } }),
  });
  expect(await engine.logs('c1', { lines: 5 })).toBe('out\nerrö\n');
  expect(await engine.logs('c2', { lines: 5 })).toBe('');
});

describe('dockerError', () => {
  it.each([
    [
      { statusCode: 404, json: { message: 'No such container: x' } },
      'not-found',
      'Docker could not do it: No such container: x',
    ],
    [{ statusCode: 409, json: { message: 'volume is in use' } }, 'conflict', 'volume is in use'],
    [{ statusCode: 500, message: 'boom' }, 'failed', 'boom'],
    [{ code: 'ECONNREFUSED' }, 'unavailable', 'Cannot connect to Docker'],
    [{ message: 'odd' }, 'failed', 'odd'],
  ])('translates %j to %s', (thrown, code, message) => {
    expect(dockerError('do it', '/s', thrown)).toMatchObject({
      code,
      message: expect.stringContaining(message),
    });
  });
});

describe('a request that takes longer than its timeout', () => {
  const { signal } = new AbortController();
  const slowRequest = (isAlive: boolean) =>
    callDocker('start', { socket: 's', signal, timeoutMs: 20, isAlive: async () => isAlive }, (abortSignal) =>
      delay(300, 'started', { signal: abortSignal }),
    );

  it('continues in an operation while Docker responds to others', async () => {
    expect(await tolerateStalls(signal, () => slowRequest(true))).toBe('started');
  });

  it.each([
    [
      'in an operation if Docker does not respond at all',
      () => tolerateStalls(signal, () => slowRequest(false)),
    ],
    ['outside of an operation', () => slowRequest(true)],
  ])('fails %s', async (_, request) => {
    await expect(request()).rejects.toMatchObject({
      code: 'timeout',
      hint: expect.stringContaining('overloaded'),
    });
  });
});
