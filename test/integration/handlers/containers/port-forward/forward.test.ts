import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { beforeAll, expect, test, vi } from 'vitest';
import { ensureImages } from '../../../../../lab/host/images.ts';
import { images } from '../../../../../lab/settings.ts';
import { projectOf } from '../../../../../src/app/identity.ts';
import { forwardSocket } from '../../../../../src/cli/containers/port-forward.ts';
import { createDockerEngine } from '../../../../../src/docker/engine.ts';
import { loadHistory } from '../../../../../src/engine/operations/log.ts';
import { createTemporaryContainers } from '../../../../../src/handlers/containers/one-off/temporary-containers.ts';
import {
  containerConnectHandler,
  findForwardedContainerHandler,
  forwardConnectionHandler,
  portForwardHandler,
} from '../../../../../src/handlers/containers/port-forward/forward.ts';
import { createSidecarConnector } from '../../../../../src/handlers/containers/port-forward/sidecar-connection.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { clusterMethods } from '../../../../../src/rpc/proto.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { app, cleanup, fakeMembers, startNodes, useNodes } from '../app-nodes.ts';

useNodes();
beforeAll(() => ensureImages(() => undefined, undefined, images.node), 600_000);

const NODE_IMAGE = images.node;
const PORTS = { echo: 7001, loopbackEcho: 7002, closesFirst: 7003, unused: 7004 };

/** The echo servers send `bye` only after the client has closed its sending side. */
const SERVER_SCRIPT = `
const serve = (port, host, handle) => net.createServer({ allowHalfOpen: true }, handle).listen(port, host);
const echo = (socket) => socket.on('end', () => socket.end('bye')).pipe(socket, { end: false });
serve(${PORTS.echo}, '0.0.0.0', echo);
serve(${PORTS.loopbackEcho}, '127.0.0.1', echo);
serve(${PORTS.closesFirst}, '0.0.0.0', (socket) => socket.end('hello').pipe(process.stdout, { end: false }))
  .on('listening', () => console.log('ready'));`;

const engine = createDockerEngine();
const logger = createLogger({ level: 'silent' });
const { signal } = new AbortController();

/** Starts the servers in a container on an internal network. Both nodes see that container. */
async function startForwardedApp() {
  const project = projectOf(app);
  const name = `${project}-db-1`;
  await runCommand('docker', ['network', 'create', '--internal', project]);
  cleanup.add(async () => {
    await engine.removeContainer(name, { force: true });
    await engine.removeNetwork(project);
  });
  const labels = [`project=${project}`, 'service=db', 'oneoff=False', 'project.working_dir=/deploy/release'];
  await runCommand('docker', [
    ...['run', '--detach', '--name', name, '--network', project],
    ...labels.flatMap((label) => ['--label', `com.docker.compose.${label}`]),
    ...[NODE_IMAGE, 'node', '--eval', SERVER_SCRIPT],
  ]);
  const waitForLog = (text: string) =>
    vi.waitFor(async () => expect(await engine.logs(name, { lines: 5 })).toContain(text), 60_000);
  const kv = fakeKv();
  const setMaster = (master: string) =>
    kv.write(`app/${app}`, JSON.stringify({ repo_url: 'https://h/shop', branch: 'master', master }));
  setMaster('node2');
  const temporary = createTemporaryContainers({ node: project, engine, logger });
  cleanup.add(temporary.close);
  const relayImage = vi.fn(async () => NODE_IMAGE);
  const connectThroughSidecar = createSidecarConnector({ engine, temporary, relayImage });
  const { node1: connection } = await startNodes((node, peer) => {
    const deps = { node, peer, kv, logger, engine, deployRoot: '/deploy', members: fakeMembers() };
    return {
      Cluster: { PortForward: portForwardHandler(deps), ForwardConnection: forwardConnectionHandler(deps) },
      Peer: {
        FindForwardedContainer: findForwardedContainerHandler(deps),
        ContainerConnect: containerConnectHandler({ ...deps, connectThroughSidecar }),
      },
    };
  });
  await waitForLog('ready');

  /**
   * Returns a local client, and the node that it was forwarded to once the connection has closed.
   */
  async function open(port: number) {
    const server = createServer({ allowHalfOpen: true });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const local = (server.address() as AddressInfo).port;
    const client = connect({ host: '127.0.0.1', port: local, allowHalfOpen: true }).on(
      'error',
      () => undefined,
    );
    const [socket] = await once(server, 'connection');
    server.close();
    let reached = '';
    const onConnected = ({ node }: { node: string }) => {
      reached = node;
    };
    const target = { app, service: 'db', port };
    const done = forwardSocket(socket, { connection, target, signal, onConnected }).then(() => reached);
    const read = async () =>
      Buffer.concat(await Array.fromAsync(client.iterator({ destroyOnReturn: false })));
    return { client, done, read };
  }

  async function expectEcho(port: number, bytes: number): Promise<string> {
    const { client, done, read } = await open(port);
    const sent = randomBytes(bytes);
    client.end(sent);
    expect((await read()).equals(Buffer.concat([sent, Buffer.from('bye')]))).toBe(true);
    return done;
  }
  return { kv, connection, open, expectEcho, setMaster, waitForLog, relayImage, project };
}

test('forwards concurrent and half-closed connections to the current master, also to loopback', async () => {
  const { kv, connection, open, expectEcho, setMaster, waitForLog, relayImage, project } =
    await startForwardedApp();
  const session = connection.stream(clusterMethods.PortForward, { app, service: 'db', port: PORTS.echo });
  expect((await session.next()).value).toEqual({ node: 'node2', container: `${project}-db-1` });

  const nodes = await Promise.all(Array.from({ length: 20 }, () => expectEcho(PORTS.echo, 300_000)));
  expect(new Set(nodes)).toEqual(new Set(['node2']));
  setMaster('node1');
  expect(await expectEcho(PORTS.echo, 1)).toBe('node1');

  const halfClosed = await open(PORTS.closesFirst);
  expect(`${await halfClosed.read()}`).toBe('hello');
  halfClosed.client.end('sent after the end\n');
  await halfClosed.done;
  await waitForLog('sent after the end');
  expect(relayImage).not.toHaveBeenCalled();

  await expectEcho(PORTS.loopbackEcho, 2_000_000);
  await expect((await open(PORTS.unused)).done).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining(`Nothing listens on port ${PORTS.unused}`),
  });
  const filter = `label=covey.temporary=${project}`;
  expect((await runCommand('docker', ['ps', '--all', '--quiet', '--filter', filter])).stdout).toBe('');

  await session.return();
  expect(await loadHistory(kv, app, signal)).toMatchObject([{ operation: 'port-forward', by: 'alice' }]);
});
