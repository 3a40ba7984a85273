import { once } from 'node:events';
import { request } from 'node:http';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { asHttpConnection } from '../../../src/lib/http-connection.ts';

/** Returns both ends of a connection. The client does not read yet. */
async function openConnection() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1').pause();
  const [[remote]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
  onTestFinished(() => {
    client.destroy();
    remote.destroy();
    server.close();
  });
  const send = () =>
    new Promise((resolve, reject) => {
      request({ createConnection: () => asHttpConnection(client) }, resolve)
        .on('error', reject)
        .end();
    });
  return { remote, send };
}

it('sends a request on a socket that has unread bytes', async () => {
  const { remote, send } = await openConnection();
  await new Promise((resolve) => remote.write('HTTP/1.1 204 No Content\r\n\r\n', resolve));
  expect(await send()).toMatchObject({ statusCode: 204 });
});

it('fails the request if the server closes the connection', async () => {
  const { remote, send } = await openConnection();
  remote.once('data', () => remote.end());
  await expect(send()).rejects.toMatchObject({ code: 'ECONNRESET' });
});
