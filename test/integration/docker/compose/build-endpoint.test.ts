import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import { dir, dockerConfig, project, useCompose, write } from '../compose-fixture.ts';

useCompose();

const socketPath = '/var/run/docker.sock';

/**
 * Serves the machine's Docker API without one endpoint, and returns the socket. It rejects changes,
 * so that the client cannot pull a BuildKit image instead.
 */
async function startDockerWithout(endpoint: string): Promise<string> {
  const socket = join(dir, 'docker.sock');
  const server = createServer(({ method = '', url: path, headers }, response) => {
    if (!['GET', 'HEAD'].includes(method)) return void response.writeHead(403).end();
    request({ socketPath, method, path, headers }, (upstream) =>
      upstream.pipe(response.writeHead(upstream.statusCode ?? 502, upstream.headers)),
    )
      .on('error', (error) => response.destroy(error))
      .end();
  });
  server.on('upgrade', ({ method, url: path, rawHeaders: headers }, client) => {
    client.on('error', () => client.destroy());
    if (path === endpoint) return void client.end('HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n');
    request({ socketPath, method, path, headers })
      .on('upgrade', (_, upstream, head) => {
        client.write('HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n');
        client.write(head);
        pipeline(client, upstream, client, () => undefined); // A failed build drops its connections.
      })
      .on('error', () => client.destroy())
      .end();
  });
  await once(server.listen(socket), 'listening');
  onTestFinished(() => void server.close());
  return socket;
}

async function buildWithout(endpoint: string, dockerfile: string) {
  await write('compose.yaml', 'services:\n  web:\n    build: ./web\n');
  await write('web/Dockerfile', dockerfile);
  const socket = await startDockerWithout(endpoint);
  return createCompose({ dockerConfig, socket, env: { COMPOSE_BAKE: 'false' } }).build(dir, project, {});
}

it.each(['/grpc', '/session'])('a build names the cause if Docker does not serve %s', async (endpoint) => {
  await expect(buildWithout(endpoint, 'FROM scratch\nCOPY Dockerfile /\n')).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining('does not serve the API endpoint /grpc or /session'),
    hint: expect.stringContaining('Upgrade covey'),
  });
});

it('a build that fails for another reason does not blame the endpoints', async () => {
  await expect(buildWithout('/other', 'FROM scratch\nCOPY missing /\n')).rejects.toMatchObject({
    message: expect.stringContaining('/missing'),
    hint: undefined,
  });
});
