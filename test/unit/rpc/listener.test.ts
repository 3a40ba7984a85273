import { once } from 'node:events';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { afterEach, expect, it, vi } from 'vitest';
import { awaitFirstBytes } from '../../../src/rpc/listener.ts';

afterEach(() => vi.useRealTimers());

function accept() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const [socket, warn, onData] = [new PassThrough(), vi.fn(), vi.fn()];
  awaitFirstBytes(socket as unknown as Socket, warn, onData);
  return { socket, warn, onData };
}

it('passes a connection on with its first bytes unread, and stops its timeout', async () => {
  const { socket, onData } = accept();
  socket.write('hello');
  await once(socket, 'readable');
  vi.runAllTimers();
  expect(onData).toHaveBeenCalledOnce();
  expect([socket.destroyed, `${socket.read()}`]).toEqual([false, 'hello']);
});

it('logs no warning for a connection that closes without data', async () => {
  const { socket, warn, onData } = accept();
  await once(socket.end(), 'close');
  vi.runAllTimers();
  expect([warn.mock.calls, onData.mock.calls]).toEqual([[], []]);
});

it('closes a connection that sends nothing for 10 s', () => {
  const { socket, warn } = accept();
  vi.advanceTimersByTime(9_999);
  expect(socket.destroyed).toBe(false);
  vi.advanceTimersByTime(1);
  expect(socket.destroyed).toBe(true);
  expect(warn).toHaveBeenCalledOnce();
});
