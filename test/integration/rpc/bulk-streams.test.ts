import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, expect, it, vi } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { MAX_WAITING_STREAMS } from '../../../src/rpc/bulk/server.ts';
import {
  BULK_PROTOCOL,
  MAX_BULK_MESSAGE_BYTES,
  readExactly,
  TICKET_BYTES,
} from '../../../src/rpc/bulk/wire.ts';
import type { PeerConnection } from '../../../src/rpc/connection.ts';
import type { RpcHandlers } from '../../../src/rpc/handler.ts';
import { clusterMethods } from '../../../src/rpc/proto.ts';
import { openPeerStream } from '../../../src/rpc/streams.ts';
import { alice, cleanup, client, node1, start, useCertificates } from '../peer/server-clients.ts';
import { connectWithToken, startWithToken } from './tokens.ts';

useCertificates();

const CHUNKS = [0, 1, 70_000, 3, 1_000_000, 16_384].map((size) => randomBytes(size));
const CONTENT = Buffer.concat(CHUNKS);
const MIB = Buffer.alloc(1024 * 1024);

/** Handlers that record an upload, and serve `CHUNKS`. */
function copyHandlers() {
  const uploaded: Buffer[] = [];
  const Cluster: Pick<RpcHandlers['Cluster'], 'CopyIn' | 'CopyOut'> = {
    async *CopyIn(inputs, { caller }) {
      for await (const { data } of inputs) uploaded.push(data as Buffer);
      yield { warning: caller.name };
    },
    async *CopyOut() {
      for (const data of CHUNKS) yield { data };
    },
  };
  return { Cluster, uploaded };
}

/** Handlers that never finish, and record why their calls were aborted. */
function endlessHandlers() {
  const state = { bytes: 0, reason: undefined as CoveyError | undefined };
  const watch = (signal: AbortSignal) =>
    signal.addEventListener('abort', () => (state.reason = signal.reason));
  const Cluster: Pick<RpcHandlers['Cluster'], 'CopyIn' | 'CopyOut'> = {
    async *CopyIn(inputs, { signal }) {
      watch(signal);
      yield { warning: 'started' };
      for await (const { data } of inputs) state.bytes += data?.length ?? 0;
      yield { warning: 'complete' };
    },
    async *CopyOut(_request, { signal }) {
      watch(signal);
      for (; ; state.bytes += MIB.length) yield { data: MIB };
    },
  };
  return { Cluster, state };
}

async function* messagesOf(chunks: Iterable<Buffer>) {
  for (const data of chunks) yield { data };
}

function* endlessChunks() {
  for (;;) yield MIB;
}

const upload = (connection: PeerConnection, chunks: Iterable<Buffer> = CHUNKS, options = {}) =>
  connection.exchange(clusterMethods.CopyIn, () => messagesOf(chunks), options);
const download = (connection: PeerConnection, options = {}) =>
  connection.stream(clusterMethods.CopyOut, {}, options);

const ENDLESS_CALLS = {
  upload: (connection: PeerConnection, options = {}) => upload(connection, endlessChunks(), options),
  download,
};

async function drain(responses: AsyncIterable<unknown>): Promise<void> {
  for await (const _response of responses);
}

async function expectCopiesToWork(connection: PeerConnection, uploaded: Buffer[], caller: string) {
  expect(await Array.fromAsync(upload(connection))).toMatchObject([{ warning: caller }]);
  expect(uploaded.map(({ length }) => length)).toEqual(CHUNKS.map(({ length }) => length));
  expect(Buffer.concat(uploaded).equals(CONTENT)).toBe(true);
  const downloaded = await Array.fromAsync(download(connection), ({ data }) => data as Buffer);
  expect(Buffer.concat(downloaded).equals(CONTENT)).toBe(true);
}

/** Forwards each connection to the port that `portFor` returns for its index. The first one is gRPC's. */
async function startRelay(portFor: (index: number) => number | undefined) {
  const sockets: Socket[] = [];
  const relay = createServer((socket) => {
    const port = portFor(sockets.push(socket) - 1);
    if (port === undefined) return void socket.destroy();
    const upstream = connect(port, '127.0.0.1');
    socket.pipe(upstream).pipe(socket);
    // The tests break connections on purpose.
    upstream.on('error', () => socket.destroy()).on('close', () => socket.resume());
    socket.on('error', () => undefined).on('close', () => upstream.destroy());
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  cleanup.add(() => {
    relay.close();
    for (const socket of sockets) socket.destroy();
  });
  return { port: (relay.address() as AddressInfo).port, sockets };
}

const openBulkStream = (port: number, tls: { ca: string; cert: string; key: string } = alice) =>
  openPeerStream({ host: '127.0.0.1', port }, { tls, protocol: BULK_PROTOCOL });

describe('a call that copies files', () => {
  it('sends its data on a connection of its own, and not through gRPC', async () => {
    const { Cluster, uploaded } = copyHandlers();
    const server = await start({ Cluster });
    const { port, sockets } = await startRelay(() => server.port);
    await expectCopiesToWork(client(port, alice), uploaded, 'alice');
    const [grpc, uploadStream, downloadStream] = sockets as [Socket, Socket, Socket];
    expect(grpc.bytesRead + grpc.bytesWritten).toBeLessThan(20_000);
    expect(uploadStream.bytesRead).toBeGreaterThan(CONTENT.length);
    expect(downloadStream.bytesWritten).toBeGreaterThan(CONTENT.length);
    await vi.waitFor(() => expect([uploadStream.destroyed, downloadStream.destroyed]).toEqual([true, true]));
  });

  it.each([true, false])(
    'answers the requests of an export in order, with a bulk stream: %s',
    async (hasStream) => {
      const Cluster: Pick<RpcHandlers['Cluster'], 'ExportData'> = {
        async *ExportData(inputs) {
          for await (const { data } of inputs) yield { data: CHUNKS[data?.[0] ?? 0] };
        },
      };
      const server = await start({ Cluster });
      const { port, sockets } = await startRelay((index) =>
        hasStream || index === 0 ? server.port : undefined,
      );
      const requests = () => messagesOf(CHUNKS.map((_, index) => Buffer.from([index])));
      const responses = await Array.fromAsync(
        client(port, alice).exchange(clusterMethods.ExportData, requests),
      );
      expect(Buffer.concat(responses.map(({ data }) => data)).equals(CONTENT)).toBe(true);
      expect(sockets[hasStream ? 1 : 0]?.bytesWritten).toBeGreaterThan(CONTENT.length);
    },
  );

  it('uses a bulk stream for a caller with a token', async () => {
    const { Cluster, uploaded } = copyHandlers();
    const server = await startWithToken({ Cluster });
    const { port, sockets } = await startRelay(() => server.port);
    await expectCopiesToWork(connectWithToken(port, server.token), uploaded, 'bob');
    expect(sockets[1]?.bytesRead).toBeGreaterThan(CONTENT.length);
  });

  it('uses gRPC if the bulk stream cannot be opened', async () => {
    const { Cluster, uploaded } = copyHandlers();
    const server = await start({ Cluster });
    const { port } = await startRelay((index) => (index === 0 ? server.port : undefined));
    await expectCopiesToWork(client(port, alice), uploaded, 'alice');
  });

  it('uses gRPC if a name with several addresses leads the bulk stream to another node', async () => {
    const { Cluster, uploaded } = copyHandlers();
    const [server, other] = await Promise.all([start({ Cluster }), start({})]);
    const { port } = await startRelay((index) => (index === 0 ? server.port : other.port));
    await expectCopiesToWork(client(port, alice), uploaded, 'alice');
  }, 30_000);

  it('delivers a whole download to a client that reads only after the server has finished', async () => {
    const chunks = [randomBytes(10), randomBytes(20_000), randomBytes(5)];
    const finished = Promise.withResolvers<string>();
    const Cluster = { CopyOut: () => messagesOf(chunks) };
    const server = await start({ Cluster }, { watchCall: () => finished.resolve });
    const { port, sockets } = await startRelay(() => server.port);
    const responses = download(client(port, alice));
    await responses.next();
    expect(await finished.promise).toBe('OK');
    await vi.waitFor(() => expect(sockets[1]?.writableFinished).toBe(true));
    expect(await Array.fromAsync(responses, ({ data }) => data)).toEqual(chunks.slice(1));
  });

  it("reports the handler's error, and not the closed stream", async () => {
    const full = new CoveyError('refused', 'The disk is full.');
    const Cluster: Pick<RpcHandlers['Cluster'], 'CopyIn' | 'CopyOut'> = {
      async *CopyIn(inputs) {
        yield { warning: 'started' };
        for await (const _input of inputs) throw full;
      },
      async *CopyOut() {
        yield { data: MIB };
        throw full;
      },
    };
    const connection = client((await start({ Cluster })).port, alice);
    for (const call of Object.values(ENDLESS_CALLS))
      await expect(drain(call(connection))).rejects.toMatchObject({ code: 'refused', message: full.message });
  });

  it('is refused if a message exceeds the limit', async () => {
    const connection = client((await start(copyHandlers())).port, alice);
    const responses = upload(connection, [Buffer.alloc(MAX_BULK_MESSAGE_BYTES + 1)]);
    await expect(drain(responses)).rejects.toMatchObject({ code: 'invalid' });
  });
});

describe.each(Object.entries(ENDLESS_CALLS))('a running %s', (_name, call) => {
  it("stops when the caller's token is revoked", async () => {
    const { Cluster, state } = endlessHandlers();
    const { port, token, people } = await startWithToken({ Cluster });
    const responses = call(connectWithToken(port, token));
    await responses.next();
    people.revoke('bob');
    await expect(drain(responses)).rejects.toMatchObject({ code: 'denied' });
    expect(state.reason?.code).toBe('denied');
  });

  it('fails as unavailable at both ends if only the bulk stream is lost', async () => {
    const { Cluster, state } = endlessHandlers();
    const server = await start({ Cluster });
    const { port, sockets } = await startRelay(() => server.port);
    const responses = call(client(port, alice));
    await responses.next();
    await vi.waitFor(() => expect(state.bytes).toBeGreaterThan(0), { timeout: 10_000 });
    sockets[1]?.destroy();
    await expect(drain(responses)).rejects.toMatchObject({ code: 'unavailable' });
    expect(state.reason?.code).toBe('unavailable');
  });

  it('is cancelled at both ends if the caller aborts', async () => {
    const { Cluster, state } = endlessHandlers();
    const abort = new AbortController();
    const responses = call(client((await start({ Cluster })).port, alice), { signal: abort.signal });
    await responses.next();
    abort.abort();
    await expect(drain(responses)).rejects.toMatchObject({ code: 'cancelled' });
    await vi.waitFor(() => expect(state.reason?.code).toBe('cancelled'), { timeout: 10_000 });
  });

  it('fails if the peer stops', async () => {
    const server = await start(endlessHandlers());
    const responses = call(client(server.port, alice));
    await responses.next();
    const failure = expect(drain(responses)).rejects.toMatchObject({ code: 'unavailable' });
    await server.stop(0);
    await failure;
  });

  it('does not start with a revoked token', async () => {
    const { Cluster, state } = endlessHandlers();
    const { port, token, people } = await startWithToken({ Cluster });
    people.revoke('bob');
    await expect(drain(call(connectWithToken(port, token)))).rejects.toMatchObject({ code: 'denied' });
    expect(state.bytes).toBe(0);
  });
});

describe('a bulk stream without a call', () => {
  it('gets no ticket without a certificate while the cluster has no tokens', async () => {
    const { port } = await start({});
    // With TLS 1.3, the client finishes its handshake before the server rejects it.
    const socket = await openBulkStream(port, { ca: node1.ca, cert: '', key: '' });
    expect(await readExactly(socket, TICKET_BYTES)).toBeUndefined();
  });

  it('is closed at once if too many are waiting, and calls still work', async () => {
    const { Cluster, uploaded } = copyHandlers();
    const { port } = await start({ Cluster });
    // The streams must not time out on a slow machine.
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    cleanup.add(() => void vi.useRealTimers());
    const tickets = new Set<string | undefined>();
    for (let index = 0; index < MAX_WAITING_STREAMS; index++)
      tickets.add((await readExactly(await openBulkStream(port), TICKET_BYTES))?.toString());
    expect(tickets.size).toBe(MAX_WAITING_STREAMS);
    expect(tickets).not.toContain(undefined);
    expect(await readExactly(await openBulkStream(port), TICKET_BYTES)).toBeUndefined();
    vi.useRealTimers();
    await expectCopiesToWork(client(port, alice), uploaded, 'alice');
  }, 30_000);
});
