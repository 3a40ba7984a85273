import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunResult } from '../../lab/run.ts';
import { projectOf } from '../../src/app/identity.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from './registry.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
} from './support.ts';
import { attempts } from './tenant-violations.ts';

const HOST = 'shop.agency.lab';
const OTHER = 'neighbour.lab';
const TENANT = 'agency';

/** The tenant's app. `other` is an operator's app on the same node. */
let app: PublishedApp;
let other: PublishedApp;
let token = '';

/**
 * A tenant's base images must come from a registry, because a local image of the same name may
 * belong to another app.
 */
const BASE = `${REGISTRY}/debian:1`;
const publishTenantApp = (compose = composeFile(HOST), repo = 'agency-shop', run = 'true') =>
  publish(repo, {
    compose,
    files: {
      Dockerfile: `FROM ${BASE}\nRUN ${run}\nCOPY server.pl release /srv/\nCMD ["perl", "/srv/server.pl"]\n`,
    },
  });

/** Runs `covey` as the tenant, authenticated only by a token. */
const asTenant = (node: string, ...args: string[]): Promise<RunResult> =>
  runOn(node, ['env', `COVEY_TOKEN=${token}`, 'covey', ...args]);

const deployAsTenant = (...options: string[]): Promise<RunResult> =>
  asTenant('node3', 'app', 'deploy', app.http, 'master', ...options);

async function expectRejected(compose: string): Promise<string> {
  const before = await record(app.name);
  await publishTenantApp(compose);
  const { exitCode, stdout, stderr } = await deployAsTenant();
  expect(exitCode).not.toBe(0);
  expect(await record(app.name)).toEqual(before);
  expect((await requestVia('node3', { host: HOST, path: '/release' })).status).toBe(200);
  return stdout + stderr;
}

beforeAll(async () => {
  await startRegistry('node1');
  await push('node1', 'debian:trixie-slim', BASE);
  app = await publishTenantApp();
  other = await publish('neighbour', { compose: composeFile(OTHER) });
  for (const { http } of [app, other]) await destroy(http);
  // An earlier run may have recorded the operators as the owner of the destroyed app's leftovers.
  await must('node1', 'consul', 'kv', 'delete', `covey/left/${projectOf(app.name)}`);
  await covey('node1', 'user', 'remove', TENANT);
  const repository = `${app.http.slice(0, app.http.lastIndexOf('/'))}/agency-*`;
  const limits = ['--repo', repository, '--domain', '*.agency.lab', '--apps', '1', '--memory', '1G'];
  await must('node1', 'covey', 'user', 'add', TENANT, '--role', 'tenant', ...limits);
  token = (await must('node2', 'covey', 'user', 'token', 'add', TENANT)).trim();
  await deploy('node1', other.http, '--master', 'node1');
});
afterAll(async () => {
  for (const each of [app, other]) {
    await destroy(each.http);
    await dropSnapshots(each);
  }
  await covey('node1', 'user', 'remove', TENANT);
  await stopRegistry('node1');
});

it('a tenant deploys with only a token, and the app is served through every node', async () => {
  const { exitCode, stderr } = await deployAsTenant('--master', 'node1', '--replica', 'node2');
  expect([exitCode, stderr]).toEqual([0, expect.anything()]);
  expect(await record(app.name)).toMatchObject({ owner: TENANT, master: 'node1' });
  for (const node of NODES)
    await eventually(
      () => requestVia(node, { host: HOST, path: '/release' }),
      ({ status, body }) => status === 200 && body === 'one\n',
    );
});

it('a tenant can see and access only their own app', async () => {
  const { stdout } = await asTenant('node2', 'app', 'list');
  expect(stdout).toContain(app.name);
  expect(stdout).not.toContain('neighbour');
  for (const args of [
    ['app', 'show', other.name],
    ['logs', other.name],
    ['exec', other.name, '--', 'id'],
  ]) {
    const { exitCode, stderr } = await asTenant('node1', ...args);
    expect([exitCode, stderr]).toEqual([expect.any(Number), expect.stringContaining('There is no app')]);
    expect(exitCode).not.toBe(0);
  }
  expect((await asTenant('node1', 'app', 'destroy', other.http, 'master', '--yes')).exitCode).not.toBe(0);
  expect(await record(other.name)).toBeDefined();
});

it('a tenant’s build fails if it exceeds the tenant’s memory quota', async () => {
  await publishTenantApp(undefined, undefined, `perl -e '$all = "x" x (1100 << 20); print "has it"'`);
  const { exitCode, stdout, stderr } = await deployAsTenant();
  expect(exitCode).not.toBe(0);
  expect(stdout + stderr).toMatch(/exit code: 137|Killed|cannot allocate memory/);
  await publishTenantApp();
});

describe('a deploy beyond a tenant’s permissions is rejected, and their app keeps serving', () => {
  it.each([
    [
      'a bind mount of a directory on the node',
      'volumes: ["data:/data"]',
      'volumes: ["data:/data", "/etc:/host"]',
      '/etc',
    ],
    ['privileges', '    networks:', '    privileged: true\n    networks:', 'privileged'],
    ['another user’s domain', HOST, OTHER, OTHER],
    ['an upstream on the node itself', '$CONTAINER:8000', '127.0.0.1:8500', '127.0.0.1:8500'],
  ])('%s', async (_, from, to, expectedText) => {
    const compose = composeFile(HOST);
    expect(compose).toContain(from);
    expect(await expectRejected(compose.replaceAll(from, to))).toContain(expectedText);
  });

  it.each(attempts)('a repository that tries %s', async (_, compose, all) => {
    const output = await expectRejected(compose(HOST, all));
    for (const [, each] of all) expect(output).toContain(each);
  });

  it('a repository that is not allowed, another user’s app, and an app over the limit', async () => {
    const url = other.http.replace('neighbour', 'elsewhere');
    const elsewhere = await asTenant('node1', 'app', 'deploy', url, 'master', '--master', 'node1');
    expect(elsewhere.stderr).toContain(`${TENANT} may not deploy from ${url}`);
    const foreign = await asTenant('node1', 'app', 'deploy', other.http, 'master', '--master', 'node1');
    expect(foreign.stderr).toContain(`${other.http} (master) is already deployed by another user.`);
    const secondApp = await publishTenantApp(composeFile('more.agency.lab'), 'agency-more');
    const second = await asTenant('node1', 'app', 'deploy', secondApp.http, 'master', '--master', 'node1');
    expect(second.stderr).toContain(`${TENANT} has reached the app limit: 1 of 1 in use.`);
  });
});

it('a tenant’s containers cannot reach other apps’ containers on the same node', async () => {
  const [id = ''] = (await must('node1', 'docker', 'ps', '-qf', `name=${other.project}`)).split('\n');
  const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}';
  const address = (await must('node1', 'docker', 'inspect', '--format', format, id)).trim().split(' ')[0];
  const connect = `exit !IO::Socket::INET->new(PeerAddr => shift, PeerPort => 8000, Timeout => 3)`;
  const reach = (host = '') =>
    asTenant('node2', 'exec', app.name, '--', 'perl', '-MIO::Socket::INET', '-e', connect, host);
  expect((await reach('127.0.0.1')).exitCode).toBe(0);
  expect((await reach(address)).exitCode).not.toBe(0);
  expect((await reach(`${other.project}-web-1`)).exitCode).not.toBe(0);
});

it('both the tenant and an operator can move the tenant’s app', async () => {
  const toNode2 = ['--to', 'node2', '--replica', 'node1', '--same-commit', '--wait'];
  const moved = await asTenant('node1', 'move', app.name, ...toNode2);
  expect([moved.exitCode, moved.stderr]).toEqual([0, expect.anything()]);
  const toNode1 = ['--to', 'node1', '--replica', 'node2', '--same-commit', '--wait'];
  await must('node3', 'covey', 'move', app.name, ...toNode1);
  expect(await record(app.name)).toMatchObject({ owner: TENANT, master: 'node1' });
  await eventually(
    () => requestVia('node3', { host: HOST, path: '/release' }),
    ({ status }) => status === 200,
  );
});

it('a revoked token is rejected on every node', async () => {
  const id = /^(\w+) .*\bagency\b/m.exec(await must('node1', 'covey', 'user', 'token', 'list'))?.[1] ?? '';
  await must('node1', 'covey', 'user', 'token', 'remove', id);
  for (const node of NODES)
    await eventually(
      () => asTenant(node, 'app', 'list'),
      ({ exitCode }) => exitCode !== 0,
    );
});
