import { createHash } from 'node:crypto';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { unlessAborted } from '../src/lib/unless-aborted.ts';
import type { Log } from './run.ts';

const waiters = new Set<Socket>();

type LockAddress = { path: string } | { host: string; port: number };

/** Only Linux has abstract sockets. Other systems use a loopback port below the ephemeral range. */
function lockAddress(name: string): LockAddress {
  if (process.platform === 'linux') return { path: `\0${name}` };
  return {
    host: '127.0.0.1',
    port: 20_000 + (createHash('sha256').update(name).digest().readUInt16BE() % 10_000),
  };
}

/**
 * Runs `work` under a host-wide lock. The lock is a listening socket without a file, so it is
 * released however its process exits. If the lock is held, waits until the holder closes the socket.
 */
export async function exclusive<T>(
  name: string,
  log: Log,
  signal: AbortSignal | undefined,
  work: () => Promise<T>,
): Promise<T> {
  const server = await acquire(
    lockAddress(name),
    () => log(`Waiting for another ${name} command to finish`),
    signal,
  );
  try {
    return await work();
  } finally {
    server.close();
    for (const waiter of waiters) waiter.destroy();
  }
}

async function acquire(address: LockAddress, onWait: () => void, signal?: AbortSignal): Promise<Server> {
  for (let first = true; ; first = false) {
    signal?.throwIfAborted();
    const server = await tryListen(address);
    if (server) return server;
    if (first) onWait();
    // The holder keeps this connection open. Retry when it closes.
    const { promise: closed, resolve } = Promise.withResolvers<void>();
    // Ignore a refused connection: the lock may have been released in the meantime.
    const socket = connect(address).on('error', () => undefined);
    socket.once('close', () => resolve());
    try {
      await (signal ? unlessAborted(closed, signal) : closed);
    } finally {
      socket.destroy();
    }
  }
}

async function tryListen(address: LockAddress): Promise<Server | undefined> {
  const server = createServer((socket) => {
    waiters.add(socket);
    socket.on('error', () => socket.destroy());
    socket.on('close', () => waiters.delete(socket));
  });
  return new Promise((resolve, reject) => {
    server.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') resolve(undefined);
      else reject(error);
    });
    server.listen(address, () => resolve(server));
  });
}
