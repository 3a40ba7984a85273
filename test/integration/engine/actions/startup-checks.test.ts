// The stand-ins behave like the first starts of RabbitMQ's and ClickHouse's images.
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { ensureImages } from '../../../../lab/host/images.ts';
import { images } from '../../../../lab/settings.ts';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import { createStartupChecks } from '../../../../src/engine/actions/readiness/startup-checks.ts';
import { runCommand } from '../../../../src/lib/command.ts';

const NAME = 'covey-test-first-start';
const engine = createDockerEngine();
const { signal } = new AbortController();
beforeAll(() => ensureImages(() => undefined, undefined, images.node), 600_000);

/**
 * Listens on a temporary address until SIGUSR2 ends the initialization. The server then creates its cookie,
 * and crashes if the health check has done that first.
 */
const SERVER = `
const { createServer } = require('node:net');
const [host, temporaryPort, port] = process.argv.slice(1);
const serve = () => createServer((socket) => socket.on('error', () => {}));
process.on('SIGUSR2', () => temporary.close(() => {
  require('node:fs').writeFileSync('/cookie', '', { flag: 'wx' });
  serve().listen(port);
}));
const temporary = serve().listen(temporaryPort, host, () => console.log('initializing'));
`;

it.each([
  { server: 'RabbitMQ', exposed: [4369, 5671, 5672, 25672], args: '0.0.0.0 4369 5672', ageMs: 20_000 },
  { server: 'ClickHouse', exposed: [8123, 9000, 9009], args: '127.0.0.1 8123 8123', ageMs: 20_000 },
  { server: 'an unknown server', exposed: [7000], args: '127.0.0.1 7000 7000', ageMs: 0 },
])('runs no health check until $server has finished its initialization', async ({ exposed, args, ageMs }) => {
  await runCommand('docker', [
    ...['run', '--detach', '--name', NAME, '--health-cmd', 'touch /cookie', '--health-interval', '1h'],
    ...exposed.flatMap((port) => ['--expose', `${port}`]),
    ...['--entrypoint', 'node', images.node, '-e', SERVER, ...args.split(' ')],
  ]);
  onTestFinished(() => engine.removeContainer(NAME, { force: true }));
  await expect.poll(() => engine.logs(NAME, { lines: 1 }), { timeout: 30_000 }).toContain('initializing');
  const container = await engine.container(NAME);
  if (container === undefined) throw new Error('The container is gone.');
  const check = () =>
    createStartupChecks(engine, undefined, signal)({ ...container, startedAt: new Date(Date.now() - ageMs) });

  expect(await check()).toBeDefined();
  await runCommand('docker', ['kill', '--signal', 'USR2', NAME]);

  await expect.poll(check, { timeout: 30_000 }).toBeUndefined();
  expect(await engine.container(NAME)).toMatchObject({ state: 'running' });
});
