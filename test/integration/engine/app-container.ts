import { randomBytes } from 'node:crypto';
import { get } from 'node:http';
import { expect, vi } from 'vitest';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { runCommand } from '../../../src/lib/command.ts';

export const PORT = 8080;

/** Docker's default network, on which this machine and a test's proxies reach the containers. */
export const NETWORK = 'bridge';

/**
 * The app's HTTP server. A request for `/slow` waits until `/go` is requested. Other paths return
 * the number of waiting requests. See `startApp` for the environment variables.
 */
const SERVER = `
const waiting = [];
const server = require('node:http').createServer(({ url }, response) => {
  if (url === '/slow') return waiting.push(response);
  if (url === process.env.SILENT) return;
  if (url === '/go') for (const one of waiting.splice(0)) one.end('slow');
  response.statusCode = Number(process.env.STATUS ?? 200);
  response.end(String(waiting.length));
});
const listen = () => server.listen(${PORT}, '0.0.0.0');
if (process.env.LATE) process.on('SIGUSR2', listen);
else listen();
console.log('ready');
setInterval(() => undefined, 60_000);
// Use a small share of one CPU, like an app that is starting and waits for a disk.
if (process.env.BUSY) setInterval(() => { for (const end = Date.now() + 15; Date.now() < end; ); }, 200);
`;

/** A container that is labelled as the only one of a Compose project. */
export interface AppContainer {
  project: string;
  name: string;
  address: string;
  ask(path: string): Promise<string>;
  /** Makes an app that was started with `LATE=1` listen. */
  listen(): Promise<unknown>;
  remove(): Promise<void>;
}

/**
 * Starts the test app. Requires the lab's images.
 * @param env with `LATE=1`, the app does not listen yet; with `SILENT=PATH`, it never responds on
 * that path; with `BUSY=1`, it uses CPU; `STATUS` sets the status of its responses
 */
export async function startApp(env: Readonly<Record<string, string>> = {}): Promise<AppContainer> {
  const engine = createDockerEngine();
  const project = `coveytest${randomBytes(3).toString('hex')}`;
  const name = `covey-test-${project}-web-1`;
  await runCommand('docker', [
    ...[
      'run',
      '--detach',
      '--name',
      name,
      '--label',
      `com.docker.compose.project=${project}`,
      '--label',
      'com.docker.compose.oneoff=False',
    ],
    ...Object.entries(env).flatMap(([key, value]) => ['--env', `${key}=${value}`]),
    ...['--entrypoint', 'node', 'node:26-trixie-slim', '-e', SERVER],
  ]);
  // Wait until the signal handler is installed.
  await vi.waitFor(async () => expect(await engine.logs(name, { lines: 1 })).toContain('ready'), 30_000);
  const address = (await engine.container(name))?.networks[NETWORK] ?? '';
  return {
    project,
    name,
    address,
    ask: (path) =>
      new Promise((resolve, reject) => {
        get({ host: address, port: PORT, path, agent: false }, (response) => {
          let body = '';
          response.on('data', (data) => (body += data)).on('end', () => resolve(body));
        }).on('error', reject);
      }),
    listen: () => runCommand('docker', ['kill', '--signal', 'USR2', name]),
    remove: () => engine.removeContainer(name, { force: true }),
  };
}
