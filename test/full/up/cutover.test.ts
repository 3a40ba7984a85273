// The tests run in order, on one app. `web` needs the public URL of `auth` before it listens.

import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { address, copyImageToMachines, kill } from '../../../lab/lab.ts';
import { arm, disarm } from '../../e2e/fault-injection.ts';
import { eventually, record, runOn } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { type Browser, browser } from '../../real-apps/browser.ts';
import { failoverProblems, restoreNode } from '../../real-apps/life-cycle.ts';
import { failuresDuring } from '../../real-apps/traffic.ts';
import { ON_NODES, useProject } from './use-project.ts';

const [APP, RENAMED] = ['siblings', 'renamed-siblings'];
const [HOST, AUTH_HOST] = ['siblings.apps.lab', 'auth.siblings.apps.lab'];
const DOMAINS = ['--domain', `${HOST}=web:8080`, '--domain', `${AUTH_HOST}=auth:8080`];
const UP = ['up', ...DOMAINS, ...ON_NODES];
const { covey, attempt, write } = useProject(APP);
let site: Browser;

/**
 * `web` calls `auth` once. On its stop signal, it waits for idle connections as Apache does, and cuts
 * its long polls.
 */
const SERVERS = `
const http = require('node:http');
const [, , role] = process.argv;
const polls = new Set();
const open = new Set();
const listen = (text) => {
  const server = http.createServer((request, response) => {
    if (request.url.startsWith('/sync') && request.url.endsWith('=' + process.env.RELEASE)) polls.add(request.socket);
    else response.end(text);
  });
  server.keepAliveTimeout = 600000;
  server.on('connection', (socket) => open.add(socket.on('close', () => open.delete(socket))));
  server.listen(8080);
};
process.on('SIGTERM', () => {
  for (const socket of polls) socket.destroy();
  setInterval(() => open.size === 0 && process.exit(), 20);
});
if (role === 'auth') setTimeout(listen, 1000, 'issuer');
else require('node:https').get('https://${AUTH_HOST}/', { rejectUnauthorized: false, agent: false }, (response) =>
  response.on('data', (data) => {
    if (process.env.RELEASE === 'broken') throw new Error('received ' + data);
    listen(data + ' ' + process.env.RELEASE);
  }));
`;

const composeWith = (nodeAddress: string) => `
x-common: &common {build: ., stop_grace_period: 9s}
services:
  auth: {<<: *common, command: node /servers.js auth}
  web:
    <<: *common
    command: node /servers.js web
    environment: {RELEASE: "\${RELEASE:-1}"}
    extra_hosts: ["${AUTH_HOST}:${nodeAddress}"]
`;

/** Runs an operation while a client sends requests, and expects a quick one without any failure. */
async function expectQuickCutover(...args: string[]): Promise<void> {
  const visit = async () => expect((await site.ask('node3', '/')).body).toMatch(/^issuer \d$/);
  let output = '';
  const operation = async () => {
    output = await covey(...args);
  };
  expect(await failuresDuring(operation, visit)).toEqual([]);
  expect(output).not.toMatch(/had to be killed|earlier requests that were still running/);
}

beforeAll(async () => {
  await copyImageToMachines('node:26-trixie-slim');
  await write({
    Dockerfile: 'FROM node:26-trixie-slim\nCOPY servers.js /\n',
    'servers.js': SERVERS,
    'compose.yaml': composeWith(await address('node1')),
  });
});

it('a first deploy that fails after a call to a sibling serves no outside client', async () => {
  const auth = await browser(AUTH_HOST);
  let served = 0;
  const visit = async () => {
    await auth.ask('node1', '/');
    served += 1;
  };
  const deploy = async () =>
    expect((await attempt(...UP, '-e', 'RELEASE=broken')).all).toContain('received issuer');
  await failuresDuring(deploy, visit);
  expect(served).toBe(0);
});

it("a service can call its sibling's site during the first deploy", async () => {
  await covey(...UP);
  expect(await fetchPage('node3', HOST, '/')).toBe('issuer 1');
  site = await browser(HOST);
});

it('a deploy waits for neither idle connections nor a long poll, which the new release serves', async () => {
  const poll = site.ask('node3', '/sync?timeout=30000&release=1');
  await expectQuickCutover('env', 'set', APP, 'RELEASE=2');
  expect((await poll).body).toBe('issuer 2');
});

it('a service can call a sibling that keeps running', () => expectQuickCutover('restart', APP, 'web'));

it("a service can call its sibling's site through the old master during a move", () =>
  expectQuickCutover('move', APP, '--to', 'node2', '--replica', 'node1'));

it("a service can call its sibling's site in the undo of a rename", async () => {
  await arm('node1', 'end:health@node2', 'fail');
  onTestFinished(() => disarm('node1'));
  const rename = async () => {
    const { stdout, stderr } = await runOn('node1', ['covey', 'app', 'rename', APP, RENAMED]);
    expect(stdout + stderr).toContain('The operation was undone');
  };
  const visit = async () => expect((await site.ask('node3', '/')).body).toBe('issuer 2');
  expect(await failuresDuring(rename, visit)).toEqual([]);
});

it("a service can call its sibling's site during a rename, which fails no request", async () => {
  await expectQuickCutover('app', 'rename', APP, RENAMED);
  expect((await site.ask('node3', '/')).body).toBe('issuer 2');
  await expectQuickCutover('app', 'rename', RENAMED, APP);
});

it('a start that fails after a call to a sibling shows the maintenance page again', async () => {
  await covey('stop', APP);
  await covey('env', 'set', APP, 'RELEASE=broken');
  const auth = await browser(AUTH_HOST);
  let visits = 0;
  const visit = () => {
    visits += 1;
    return auth.ask('node3', '/');
  };
  const start = async () => expect((await attempt('start', APP)).all).toContain('received issuer');
  const failures = await failuresDuring(start, visit);
  expect(failures).toEqual(Array(visits).fill(expect.stringMatching(/503.*maintenance/is)));
});

it("a service can call its sibling's site when the stopped app starts", async () => {
  await covey('env', 'set', APP, 'RELEASE=3');
  await covey('start', APP);
  expect((await site.ask('node3', '/')).body).toBe('issuer 3');
});

it("a service can call its sibling's site in an automatic failover, also after one that was undone", async () => {
  await eventually(
    () => failoverProblems(APP),
    (problems) => problems.length === 0,
    60_000,
  );
  onTestFinished(() => restoreNode('node2', APP), 240_000);
  onTestFinished(() => disarm('node1'));
  const commit = await arm('node1', 'begin:commit@node1', 'fail');
  const healthy = await arm('node1', 'end:health@node1', 'wait');
  await kill('node2');
  await healthy.reached();
  // After the undo, node1 tries for up to 18 s to forward the request to the dead master.
  const held = site.visit('node1', '/', { signal: AbortSignal.timeout(40_000) });
  await healthy.release();
  await commit.reached();
  expect((await held).status).toBe(503);
  await eventually(
    () => record(APP),
    (found) => found?.master === 'node1',
    60_000,
  );
  expect(await fetchPage('node3', HOST, '/')).toBe('issuer 3');
});

it("a service can call its sibling's site through a third node in a manual failover", async () => {
  await write({ 'compose.yaml': composeWith(await address('node3')) });
  await covey('up', '--replica', 'node2', '--no-failover', '--yes');
  onTestFinished(() => restoreNode('node1', APP), 240_000);
  await kill('node1');
  await eventually(
    () => attempt('move', APP, '--to', 'node2', '--from-replica', '--yes'),
    ({ exitCode }) => exitCode === 0,
    60_000,
    2_000,
  );
  expect(await fetchPage('node3', HOST, '/')).toBe('issuer 3');
});
