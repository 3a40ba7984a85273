import { connect, createServer, type Server, type Socket } from 'node:net';
import { unlessAborted } from '../src/lib/unless-aborted.ts';
import type { Log } from './run.ts';

const waiters = new Set<Socket>();

/**
 * Runs `work` under a host-wide lock. The lock is a listening socket in the kernel's abstract
 * namespace, so it is released however its process exits. If the lock is held, waits until the
 * holder closes the socket.
 */
export async function exclusive<T>(
  name: string,
  log: Log,
  signal: AbortSignal | undefined,
  work: () => Promise<T>,
): Promise<T> {
  const server = await acquire(
    `\0${name}`,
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

async function acquire(path: string, onWait: () => void, signal?: AbortSignal): Promise<Server> {
  for (let first = true; ; first = false) {
    signal?.throwIfAborted();
    const server = await tryListen(path);
    if (server) return server;
    if (first) onWait();
    // The holder keeps this connection open. Retry when it closes.
    const { promise: closed, resolve } = Promise.withResolvers<void>();
    // Ignore a refused connection: the lock may have been released in the meantime.
    const socket = connect(path).on('error', () => undefined);
    socket.once('close', () => resolve());
    try {
      await (signal ? unlessAborted(closed, signal) : closed);
    } finally {
      socket.destroy();
    }
  }
}

async function tryListen(path: string): Promise<Server | undefined> {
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
    server.listen(path, () => resolve(server));
  });
}
