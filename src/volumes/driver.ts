import { once } from 'node:events';
import { chmod, mkdir, unlink } from 'node:fs/promises';
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import { connect } from 'node:net';
import path from 'node:path';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { singleLine } from '../lib/output-block.ts';
import { lstatOrNull } from './btrfs.ts';
import { REMOVED } from './snapshot-name.ts';
import type { Store } from './store.ts';
import { keepOnlyCopy } from './unchanged.ts';

/** What the driver needs of the rest of the peer. */
export interface DriverDeps {
  store: Pick<Store, 'create' | 'remove' | 'list'> & Parameters<typeof keepOnlyCopy>[0];
  /** Asked before each mount, for 30 s at most. Its error is Docker's answer. */
  mayMount: (volume: string) => Promise<void>;
  /** Asked before a volume is made, unless `empty` is set. Its error is Docker's answer. */
  mayCreate: (volume: string) => Promise<void>;
  log: { info(fields: object, message: string): void; error(fields: object, message: string): void };
}

const request = z.object({ Name: z.string().default(''), Opts: z.record(z.string(), z.string()).nullish() });
type DriverRequest = z.infer<typeof request>;
type Call = (request: DriverRequest) => Promise<Record<string, unknown>>;

/** A request of Docker's is a name and a few options, never as large as this. */
const MAX_BODY_BYTES = 64 * 1024;
const CONTENT_TYPE = 'application/vnd.docker.plugins.v1.2+json';

/**
 * Docker's volume plugin protocol, version 1:
 * https://docs.docker.com/engine/extend/plugins_volume/. Answers are HTTP 200, with what is wrong
 * in `Err`; an unknown call is 404. It never throws.
 */
export function volumeDriver(
  deps: DriverDeps,
): (message: IncomingMessage, response: ServerResponse) => Promise<void> {
  const calls = driverCalls(deps);
  return async (message, response) => {
    const name = (message.url ?? '').replace(/^\//, '');
    const call = calls.get(name);
    if (!call || message.method !== 'POST') {
      send(response, 404, { Err: `The covey volume driver does not support ${message.method} /${name}.` });
      return;
    }
    let volume: string | undefined;
    try {
      const body = parse(await readBody(message));
      volume = body.Name;
      send(response, 200, { Err: '', ...(await call(body)) });
    } catch (thrown) {
      const error = asCoveyError(thrown);
      deps.log.error({ call: name, volume, code: error.code, err: error }, error.message);
      send(response, 200, {
        Err: error.hint
          ? `${singleLine(error.message).replace(/\.$/, '')}. ${error.hint}`
          : singleLine(error.message),
      });
    }
  };
}

function driverCalls({ store, mayMount, mayCreate, log }: DriverDeps): Map<string, Call> {
  const mountpoint = async (volume: string) => {
    if (await store.exists(volume)) return store.volumePath(volume);
    throw new CoveyError('not-found', `Volume ${volume} does not exist on this node.`);
  };
  const calls: Record<string, Call> = {
    'Plugin.Activate': async () => ({ Implements: ['VolumeDriver'] }),
    'VolumeDriver.Capabilities': async () => ({ Capabilities: { Scope: 'local' } }),
    'VolumeDriver.Create': async ({ Name, Opts }) => {
      const copyOnWrite = readSwitch('copyonwrite', Opts?.copyonwrite ?? 'true');
      const isMeant = readSwitch('empty', Opts?.empty ?? 'false');
      if (!isMeant && !(await store.exists(Name))) await mayCreate(Name);
      if (await store.create(Name, { copyOnWrite }))
        log.info({ volume: Name, copyOnWrite }, `Created volume ${Name}`);
      return {};
    },
    'VolumeDriver.Remove': async ({ Name }) => {
      // `docker compose down -v` asks nobody, and what the volume holds may be the only copy.
      const kept = await keepOnlyCopy(store, Name, REMOVED);
      // Docker asks for what it believes to exist: a volume that is gone is fine.
      if (await store.remove(Name))
        log.info({ volume: Name, ...(kept && { kept }) }, `Removed volume ${Name} and kept its snapshots`);
      return {};
    },
    'VolumeDriver.Mount': async ({ Name }) => {
      const Mountpoint = await mountpoint(Name);
      await mayMount(Name);
      return { Mountpoint };
    },
    'VolumeDriver.Unmount': async () => ({}),
    'VolumeDriver.Path': async ({ Name }) => ({ Mountpoint: await mountpoint(Name) }),
    'VolumeDriver.Get': async ({ Name }) => ({
      Volume: { Name, Mountpoint: await mountpoint(Name), Status: {} },
    }),
    'VolumeDriver.List': async () => ({
      Volumes: (await store.list()).map((Name) => ({ Name, Mountpoint: store.volumePath(Name) })),
    }),
  };
  return new Map(Object.entries(calls));
}

function readSwitch(option: string, value: string): boolean {
  const known: Record<string, boolean> = { true: true, '1': true, false: false, '0': false };
  const answer = known[value.trim().toLowerCase()];
  if (answer === undefined) {
    throw new CoveyError(
      'invalid',
      `The volume option \`${option}\` must be true or false, not ${JSON.stringify(value)}.`,
    );
  }
  return answer;
}

function parse(body: string): DriverRequest {
  let json: unknown;
  try {
    json = body.trim() === '' ? {} : JSON.parse(body);
  } catch (error) {
    throw new CoveyError('invalid', 'The request to the volume driver is not valid JSON.', { cause: error });
  }
  const result = request.safeParse(json ?? {});
  if (!result.success) {
    throw new CoveyError(
      'invalid',
      `The request to the volume driver is malformed: ${z.prettifyError(result.error)}`,
    );
  }
  return result.data;
}

async function readBody(message: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  // Reads the rest of a body that is too large too, so that the answer reaches its sender.
  for await (const chunk of message as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size <= MAX_BODY_BYTES) chunks.push(chunk);
    else chunks.length = 0;
    if (size > 16 * MAX_BODY_BYTES) message.destroy();
  }
  if (size > MAX_BODY_BYTES)
    throw new CoveyError(
      'invalid',
      `The request to the volume driver is larger than ${MAX_BODY_BYTES} bytes.`,
    );
  return Buffer.concat(chunks).toString('utf8');
}

function send(response: ServerResponse, status: number, body: object): void {
  if (response.destroyed) return;
  response.writeHead(status, { 'content-type': CONTENT_TYPE });
  response.end(JSON.stringify(body));
}

/** Where Docker looks for drivers that are not installed as a plugin of its own. */
const DOCKER_PLUGINS = '/run/docker/plugins';

export interface DriverSocket {
  readonly socket: string;
  /** Takes no new call, waits for those that run, and removes the socket. */
  close(): Promise<void>;
}

/**
 * Serves `listener` under the driver's name, `anybox/buttervolume:latest` say, and replaces the
 * socket that a crashed peer left. Errors: `invalid` (the name), `conflict` (it is served by
 * another process, or is no socket).
 */
export async function serveDriver(
  name: string,
  listener: RequestListener,
  { folder = DOCKER_PLUGINS }: { folder?: string } = {},
): Promise<DriverSocket> {
  const socket = driverSocketPath(name, folder);
  await mkdir(path.dirname(socket), { recursive: true, mode: 0o755 });
  await clearStale(socket, name);
  const server = createServer(listener);
  server.listen(socket);
  await once(server, 'listening');
  // Whoever may write here may delete volumes.
  await chmod(socket, 0o600);
  return {
    socket,
    async close() {
      const closed = once(server, 'close');
      server.close();
      // Docker keeps connections open for the next call.
      server.closeIdleConnections();
      await closed;
    },
  };
}

/** Errors: `invalid` for a name that Docker could not look up, or that leaves the folder. */
export function driverSocketPath(name: string, folder: string = DOCKER_PLUGINS): string {
  const parts = name.split('/');
  if (parts.length > 2 || !parts.every((part) => /^[A-Za-z0-9][A-Za-z0-9_.:-]*$/.test(part))) {
    throw new CoveyError('invalid', `${JSON.stringify(name)} is not a valid volume driver name.`, {
      hint: 'Use the form NAME or OWNER/NAME:TAG.',
    });
  }
  const socket = path.join(folder, `${name}.sock`);
  // The kernel's limit for the path of a unix socket, its closing zero included.
  if (Buffer.byteLength(socket) > 107)
    throw new CoveyError('invalid', `The path ${socket} is too long for a Unix socket.`, {
      hint: 'Use a shorter name for the volume driver.',
    });
  return socket;
}

async function clearStale(socket: string, name: string): Promise<void> {
  const stat = await lstatOrNull(socket);
  if (stat === null) return;
  if (!stat.isSocket())
    throw new CoveyError(
      'conflict',
      `Cannot start the volume driver: ${socket} exists and is not a socket.`,
      {
        hint: 'Move the file elsewhere and start the peer again.',
      },
    );
  if (await answers(socket)) {
    throw new CoveyError(
      'conflict',
      `Another process already serves the volume driver ${name} on ${socket}.`,
      {
        hint: 'Stop the other peer, or disable Buttervolume with `docker plugin disable`. Then start this peer again.',
      },
    );
  }
  await unlink(socket);
}

async function answers(socket: string): Promise<boolean> {
  const client = connect(socket);
  try {
    await once(client, 'connect', { signal: AbortSignal.timeout(5_000) });
    return true;
  } catch (error) {
    const { code, name } = error as NodeJS.ErrnoException;
    if (code === 'ECONNREFUSED' || code === 'ENOENT') return false;
    // Listening but too busy to accept is alive all the same.
    if (name === 'AbortError' || code === 'EAGAIN') return true;
    throw error;
  } finally {
    client.destroy();
  }
}
