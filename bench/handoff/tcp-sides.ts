import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

/** Prints its port, and discards everything that it receives until its input closes. */
export async function tcpReceiveSide(host: string): Promise<void> {
  const server = createServer((socket) => socket.resume()).listen(0, host);
  await once(server, 'listening');
  process.stdout.write(`${(server.address() as AddressInfo).port}\n`);
  await once(process.stdin.resume(), 'end');
  server.close();
}

/** Sends zeros, and prints the seconds until the receiver has read all of them. */
export async function tcpSendSide(host: string, port: number, bytes: number): Promise<void> {
  const chunk = Buffer.alloc(1024 * 1024);
  const startedAt = performance.now();
  const socket = connect(port, host).resume();
  for (let sent = 0; sent < bytes; sent += chunk.length)
    if (!socket.write(chunk)) await once(socket, 'drain');
  await once(socket.end(), 'close');
  process.stdout.write(`${(performance.now() - startedAt) / 1000}\n`);
}
