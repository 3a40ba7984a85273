import { once } from 'node:events';
import { chmod, mkdir, unlink } from 'node:fs/promises';
import { createServer, type IncomingMessage, type RequestListener, type ServerResponse } from 'node:http';
import { connect } from 'node:net';
import path from 'node:path';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { singleLine } from '../lib/output-block.ts';
import { parseVolumePart } from '../lib/volume-parts.ts';
import { lstatOrNull } from './btrfs.ts';
import { resolveVolumePart } from './parts.ts';
import { REMOVED_LABEL } from './snapshot-name.ts';
import type { VolumeStore } from './store.ts';
import { snapshotIfOnlyCopy } from './unchanged.ts';

export interface VolumeDriverDeps {
  store: Pick<VolumeStore, 'create' | 'remove' | 'list'> & Parameters<typeof snapshotIfOnlyCopy>[0];
  /** Called before each mount, and takes at most 30 s. If it throws, Docker receives the error. */
  mayMount: (volume: string) => Promise<void>;
  /**
   * Called before a volume is created, unless `empty` is set. If it throws, Docker receives the
   * error.
   */
  mayCreate: (volume: string) => Promise<void>;
  /** Called before a volume is removed. Docker does not know that the parts of a volume belong to it. */
  mayRemove?: (volume: string) => Promise<void>;
  log: { info(fields: object, message: string): void; error(fields: object, message: string): void };
}

const request = z.object({ Name: z.string().default(''), Opts: z.record(z.string(), z.string()).nullish() });
type DriverRequest = z.infer<typeof request>;
type Call = (request: DriverRequest) => Promise<Record<string, unknown>>;

/**
 * Docker's requests contain a name and a few options, so they are always much smaller than this.
 */
const MAX_BODY_BYTES = 64 * 1024;
const CONTENT_TYPE = 'application/vnd.docker.plugins.v1.2+json';

/**
 * Returns a handler for version 1 of Docker's volume plugin protocol
 * (https://docs.docker.com/engine/extend/plugins_volume/). It responds with HTTP 200 and reports
 * errors in `Err`. An unknown call gets 404. The handler never throws.
 */
export function createVolumeDriver(
  deps: VolumeDriverDeps,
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

function driverCalls({ store, mayMount, mayCreate, mayRemove, log }: VolumeDriverDeps): Map<string, Call> {
  const mountpoint = async (name: string) => {
    const { volume, part } = parseVolumePart(name);
    if (await store.exists(volume)) return path.join(store.volumePath(volume), part);
    throw new CoveyError('not-found', `Volume ${volume} does not exist on this node.`);
  };
  const calls: Record<string, Call> = {
    'Plugin.Activate': async () => ({ Implements: ['VolumeDriver'] }),
    'VolumeDriver.Capabilities': async () => ({ Capabilities: { Scope: 'local' } }),
    'VolumeDriver.Create': async ({ Name, Opts }) => {
      const { volume, part } = parseVolumePart(Name);
      if (part !== '') {
        if (!(await store.exists(volume))) await mayCreate(volume);
        await mountpoint(Name);
        return {};
      }
      const copyOnWrite = parseBooleanOption('copyonwrite', Opts?.copyonwrite ?? 'true');
      const allowsEmpty = parseBooleanOption('empty', Opts?.empty ?? 'false');
      if (!allowsEmpty && !(await store.exists(Name))) await mayCreate(Name);
      if (await store.create(Name, { copyOnWrite }))
        log.info({ volume: Name, copyOnWrite }, `Created volume ${Name}`);
      return {};
    },
    'VolumeDriver.Remove': async ({ Name }) => {
      if (parseVolumePart(Name).part !== '') return {};
      await mayRemove?.(Name);
      // `docker compose down -v` asks for no confirmation, and the volume may be the only copy of
      // its data.
      const safetySnapshot = await snapshotIfOnlyCopy(store, Name, REMOVED_LABEL);
      // Docker's list of volumes may be outdated, so a missing volume is not an error.
      if (await store.remove(Name))
        log.info(
          { volume: Name, ...(safetySnapshot && { kept: safetySnapshot }) },
          `Removed volume ${Name} and kept its snapshots`,
        );
      return {};
    },
    'VolumeDriver.Mount': async ({ Name }) => {
      const { volume, part } = parseVolumePart(Name);
      const directory = await mountpoint(volume);
      await mayMount(volume);
      return { Mountpoint: part === '' ? directory : await resolveVolumePart(directory, part) };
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

function parseBooleanOption(option: string, value: string): boolean {
  const values: Record<string, boolean> = { true: true, '1': true, false: false, '0': false };
  const parsed = values[value.trim().toLowerCase()];
  if (parsed === undefined) {
    throw new CoveyError(
      'invalid',
      `The volume option \`${option}\` must be true or false, not ${JSON.stringify(value)}.`,
    );
  }
  return parsed;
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
  // An oversized body is read to its end too, so that the error response reaches the client.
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

/** The directory in which Docker discovers drivers that are not installed as managed plugins. */
const DOCKER_PLUGINS_DIR = '/run/docker/plugins';

export interface DriverSocket {
  readonly socket: string;
  /** Stops accepting calls, waits for the running ones, and removes the socket. */
  close(): Promise<void>;
}

/**
 * Serves `listener` under the driver's name, such as `anybox/buttervolume:latest`. Replaces a
 * socket that a crashed peer left behind.
 * Errors: `invalid` for a bad name, `conflict` if another process serves the socket or the path is
 * not a socket.
 */
export async function serveVolumeDriver(
  name: string,
  listener: RequestListener,
  { directory = DOCKER_PLUGINS_DIR }: { directory?: string } = {},
): Promise<DriverSocket> {
  const socket = driverSocketPath(name, directory);
  await mkdir(path.dirname(socket), { recursive: true, mode: 0o755 });
  await removeStaleSocket(socket, name);
  const server = createServer(listener);
  server.listen(socket);
  await once(server, 'listening');
  // Anyone who can write to the socket can delete volumes.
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

/**
 * Errors: `invalid` for a name that Docker could not look up, or that leads out of the directory.
 */
export function driverSocketPath(name: string, directory: string = DOCKER_PLUGINS_DIR): string {
  const parts = name.split('/');
  if (parts.length > 2 || !parts.every((part) => /^[A-Za-z0-9][A-Za-z0-9_.:-]*$/.test(part))) {
    throw new CoveyError('invalid', `${JSON.stringify(name)} is not a valid volume driver name.`, {
      hint: 'Use the form NAME or OWNER/NAME:TAG.',
    });
  }
  const socket = path.join(directory, `${name}.sock`);
  // The kernel limits the path of a Unix socket to 108 bytes, including the terminating zero.
  if (Buffer.byteLength(socket) > 107)
    throw new CoveyError('invalid', `The path ${socket} is too long for a Unix socket.`, {
      hint: 'Use a shorter name for the volume driver.',
    });
  return socket;
}

async function removeStaleSocket(socket: string, name: string): Promise<void> {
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
  if (await isListening(socket)) {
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

async function isListening(socket: string): Promise<boolean> {
  const client = connect(socket);
  try {
    await once(client, 'connect', { signal: AbortSignal.timeout(5_000) });
    return true;
  } catch (error) {
    const { code, name } = error as NodeJS.ErrnoException;
    if (code === 'ECONNREFUSED' || code === 'ENOENT') return false;
    // A server that is too busy to accept the connection is still alive.
    if (name === 'AbortError' || code === 'EAGAIN') return true;
    throw error;
  } finally {
    client.destroy();
  }
}
