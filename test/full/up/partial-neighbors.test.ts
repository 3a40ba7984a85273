// A partial deploy next to a real nginx and a real Redis. The tests run in order, on one app.

import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { copyImageToMachines } from '../../../lab/lab.ts';
import { must } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { useProject } from './use-project.ts';

const APP = 'neighbors';
const HOST = 'neighbors.apps.lab';
const OTHER_CLIENT = 'neighbors-other-client';
const { covey, attempt, write } = useProject(APP);

const DOCKERFILE = `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends nginx redis-server && rm -rf /var/lib/apt/lists/*
`;

/** The web service writes a page into the directory that it shares with `files`. */
const SCRIPT = `
const { BROKEN, TITLE } = process.env;
if (BROKEN) {
  const socket = require('node:net').connect(6379, 'cache').on('close', () => process.exit(3));
  socket.resume().end('AUTH pass\\r\\nSET from-broken 1\\r\\nSAVE\\r\\nQUIT\\r\\n');
} else {
  require('node:fs').writeFileSync('/shared/page', TITLE);
  require('node:http').createServer((_, response) => response.end(TITLE)).listen(8080);
}
process.on('SIGTERM', () => process.exit(0));
`;

const composeFile = ({ save = '3600 1', filler = '', proxy = '' } = {}) => `
services:
  proxy:
    build: image
    command: [nginx, -g, "daemon off;"]
    volumes: [./nginx.conf:/etc/nginx/nginx.conf:ro]
    depends_on: [web]
    ${proxy}
  cache:
    build: image
    command: [redis-server, --requirepass, pass, --dir, /data, --save, "${save}"]
    expose: [6379]
    volumes: [cache:/data]
  web:
    image: node:26-trixie-slim
    command: [node, /web.js]
    environment: {TITLE: "\${TITLE:-first}", BROKEN: "\${BROKEN:-}"}
    volumes: [./web.js:/web.js:ro, ./shared:/shared]
    depends_on: [cache${filler && ', filler'}]
  files:
    build: image
    init: true
    command: [sleep, infinity]
    volumes: [./shared:/shared:ro]
${filler}
volumes:
  cache:
`;

const inspect = (service: string, format: string) =>
  must('node1', 'docker', 'inspect', '--format', format, `${APP}-${service}-1`);
const startOf = (service: string) => inspect(service, '{{.State.StartedAt}}');
const redis = async (...command: string[]) =>
  (
    await covey('exec', APP, 'cache', '--', 'redis-cli', '--no-auth-warning', '-a', 'pass', ...command)
  ).trim();

async function deployBrokenRelease(): Promise<string> {
  const { exitCode, all } = await attempt('env', 'set', APP, 'BROKEN=yes');
  expect(exitCode, all).toBe(2);
  expect(await fetchPage('node3', HOST, '/')).toBe('second');
  return all;
}

beforeAll(async () => {
  await copyImageToMachines('node:26-trixie-slim');
  await write({
    'compose.yaml': composeFile(),
    'image/Dockerfile': DOCKERFILE,
    'nginx.conf': 'events {}\nhttp { server { location / { proxy_pass http://web:8080; } } }\n',
    'shared/index.html': 'committed',
    'web.js': SCRIPT,
  });
  const settings = ['--domain', `${HOST}=proxy:80`, '--release-path', './shared'];
  await covey('up', ...settings, '--master', 'node1', '--no-replica', '--yes');
  expect(await fetchPage('node3', HOST, '/')).toBe('first');
});

it('keeps nginx running when the service behind it is replaced', async () => {
  const addressOfWeb = () => inspect('web', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}');
  const [started, address] = [await startOf('proxy'), await addressOfWeb()];
  // The new service starts first, and Docker would give it the address that `web` has released.
  const filler = '  filler: {build: image, init: true, command: [sleep, infinity]}';
  await write({ 'compose.yaml': composeFile({ filler }) });
  await covey('up', '--env', 'TITLE=second', '--yes');
  expect(await addressOfWeb()).toBe(address);
  expect([await fetchPage('node3', HOST, '/'), await startOf('proxy')]).toEqual(['second', started]);
});

it('has also replaced the service that reads the files of the changed one', async () => {
  expect(await covey('exec', APP, 'files', '--', 'cat', '/shared/page')).toBe('second');
});

/** With this setting, a broken release replaces everything but Redis. */
const proxy = `environment: {BROKEN: "\${BROKEN:-}"}`;

it('removes a service without restarting Redis', async () => {
  const started = await startOf('cache');
  await write({ 'compose.yaml': composeFile({ proxy }) });
  await covey('up', '--yes');
  expect(await must('node1', 'docker', 'ps', '--all', '--quiet', '--filter', `name=${APP}-filler`)).toBe('');
  expect(await startOf('cache')).toBe(started);
});

it('restores a kept Redis without losing the writes that it had only in memory', async () => {
  await redis('set', 'confirmed', 'yes');
  await deployBrokenRelease();
  expect([await redis('get', 'confirmed'), await redis('exists', 'from-broken')]).toEqual(['yes', '0']);
});

it('does not restore a kept Redis that another project can write to', async () => {
  const client = ['--name', OTHER_CLIENT, '--network', `${APP}_default`, 'debian:trixie-slim'];
  await must('node1', 'docker', 'run', '--detach', '--init', ...client, 'sleep', 'infinity');
  onTestFinished(async () => void (await must('node1', 'docker', 'rm', '--force', OTHER_CLIENT)));
  const started = await startOf('cache');
  expect(await deployBrokenRelease()).toContain('because cache may have written to it.');
  expect([await redis('exists', 'from-broken'), await startOf('cache')]).toEqual(['1', started]);
});

it('leaves a Redis without persistence running, and says that its volume is not restored', async () => {
  await write({ 'compose.yaml': composeFile({ proxy, save: '' }) });
  await covey('up', '--yes');
  await redis('set', 'volatile', 'yes');
  const started = await startOf('cache');
  expect(await deployBrokenRelease()).toContain('the snapshot lacks the data that cache had in memory');
  expect([await redis('get', 'volatile'), await startOf('cache')]).toEqual(['yes', started]);
});
