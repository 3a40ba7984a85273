import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { createConsulClient } from '../../../src/consul/client.ts';

async function clientFor(listener: RequestListener) {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const client = createConsulClient({ host: '127.0.0.1', port, token: 'secret' });
  onTestFinished(() => {
    client.close();
    server.close();
  });
  return client;
}

it('sends the token, the query and the JSON body, and parses the response', async () => {
  const client = await clientFor(async (request, response) => {
    const { method, url, headers } = request;
    const echo = { method, url, token: headers['x-consul-token'], sent: await text(request) };
    response.setHeader('content-type', 'application/json').end(JSON.stringify(echo));
  });
  const { body } = await client.putJson('/acl/policy', { Name: 'é' }, { query: { address: 'a:1' } });
  expect(body).toEqual({
    method: 'PUT',
    url: '/v1/acl/policy?address=a%3A1',
    token: 'secret',
    sent: '{"Name":"é"}',
  });
  expect(await client.getJson('/acl/policies')).toMatchObject({
    method: 'GET',
    url: '/v1/acl/policies',
    sent: '',
  });
});

it.each([
  [403, 'Permission denied', 'denied'],
  [404, '', 'not-found'],
  [400, 'Invalid check', 'invalid'],
  [500, 'No cluster leader', 'unavailable'],
])('translates status %i like a call through the library', async (status, content, code) => {
  const client = await clientFor((_, response) => {
    response.writeHead(status, { 'content-type': 'text/plain' }).end(content);
  });
  const library = await client.call((o) => client.raw.status.peers(o)).catch((error) => error);
  expect(library).toMatchObject({ code });
  await expect(client.getJson('/status/peers')).rejects.toMatchObject({
    code,
    message: content === '' ? expect.stringContaining('not found') : library.message,
    hint: library.hint,
  });
});

it('fails as unavailable if the response is incomplete at the deadline', async () => {
  const client = await clientFor((_, response) => response.write('{'));
  await expect(client.putJson('/agent/leave', undefined, { timeoutMs: 50 })).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('did not respond within 0.05 s'),
  });
});

it('fails as unavailable if the connection is reset', async () => {
  const client = await clientFor((request) => request.socket.destroy());
  await expect(client.getJson('/acl/tokens')).rejects.toMatchObject({ code: 'unavailable' });
});

it('fails as cancelled if the signal aborts', async () => {
  const controller = new AbortController();
  const client = await clientFor(() => controller.abort());
  await expect(client.getJson('/acl/tokens', { signal: controller.signal })).rejects.toMatchObject({
    code: 'cancelled',
  });
});
