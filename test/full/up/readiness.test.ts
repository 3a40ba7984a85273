// The tests run in order, on one app. Docker itself would run its first health checks after an hour.

import { beforeAll, expect, it } from 'vitest';
import { copyImageToMachines } from '../../../lab/lab.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { type Browser, browser } from '../../real-apps/browser.ts';
import { failuresDuring } from '../../real-apps/traffic.ts';
import { useProject } from './use-project.ts';

const APP = 'ready';
const HOST = 'ready.apps.lab';
const { covey, attempt, write } = useProject(APP);
let site: Browser;

/** The database listens only after its health check has begun to pass, as during an initialization. */
const SERVERS = `
const { connect, createServer } = require('node:net');
const reachDatabase = () => new Promise((resolve, reject) =>
  connect(27017, 'db').on('connect', function () { resolve(this.destroy()); }).on('error', reject));
if (process.argv[2] === 'db') setTimeout(() => createServer((socket) => socket.on('error', () => {})).listen(27017), 1500);
else reachDatabase().then(() => require('node:http').createServer((_, response) => {
  response.statusCode = process.env.BROKEN === 'yes' || process.uptime() < 1.5 ? 500 : 200;
  response.end('served');
}).listen(8080));
`;
const COMPOSE = `
x-common: &common
  build: .
  init: true
  healthcheck: {test: "true", interval: 1h}
services:
  db: {<<: *common, command: node /servers.js db, expose: [27017]}
  web:
    <<: *common
    command: node /servers.js web
    environment: {BROKEN: "\${BROKEN:-no}"}
    depends_on: {db: {condition: service_healthy}}
`;

const visit = () => site.ask('node3', '/');

beforeAll(async () => {
  await copyImageToMachines('node:26-trixie-slim');
  await write({
    Dockerfile: 'FROM node:26-trixie-slim\nCOPY servers.js /\n',
    'servers.js': SERVERS,
    'compose.yaml': COMPOSE,
  });
});

it('starts a service once its database is healthy and accepts clients, and reports both as healthy', async () => {
  await covey('up', '--domain', `${HOST}=web:8080`, '--master', 'node1', '--no-replica', '--yes');
  expect(await fetchPage('node3', HOST, '/')).toBe('served');
  site = await browser(HOST);
  const healthOf = async () =>
    JSON.parse(await covey('app', 'show', APP, '--json')).containers.map(
      ({ health }: { health: string }) => health,
    );
  await expect.poll(healthOf, { timeout: 30_000 }).toEqual(['healthy', 'healthy']);
});

it('holds requests in a restart until the site no longer returns a server error', async () => {
  expect(await failuresDuring(() => covey('restart', APP), visit)).toEqual([]);
});

it('undoes a release that keeps returning a server error, and serves the held requests', async () => {
  const deploy = async () => {
    const { exitCode, all } = await attempt('env', 'set', APP, 'BROKEN=yes');
    expect(all).toMatch(/ready-web-1 still responds to GET \/ on port 8080 with status 500/);
    expect(exitCode).not.toBe(0);
  };
  expect(await failuresDuring(deploy, visit)).toEqual([]);
});

it('still runs the hooks and copies the configs of services that it starts by their conditions', async () => {
  const additions = `    post_start: [{command: touch /started}]
    configs: [greeting]
configs: {greeting: {content: hello}}
`;
  await write({ 'compose.yaml': COMPOSE + additions });
  expect(await failuresDuring(() => covey('up', '--yes'), visit)).toEqual([]);
  expect(await covey('exec', APP, 'web', '--', 'cat', '/started', '/greeting')).toBe('hello');
  await covey('stop', APP, 'web');
  await covey('start', APP, 'web');
  expect(await fetchPage('node3', HOST, '/')).toBe('served');
});
