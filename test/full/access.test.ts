// The tests run in order, on one app with a private site, two site users and a deploy token.

import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { kill } from '../../lab/lab.ts';
import { covey as coveyOn, eventually, record, requestVia, rootCertificate } from '../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../e2e/up/laptop.ts';
import { createUserToken } from '../e2e/web-ui.ts';
import { restoreNode } from '../real-apps/life-cycle.ts';
import { ON_NODES } from './up/use-project.ts';

const APP = 'members';
const HOST = 'members.up.lab';
const [MEMBER, OUTSIDER, CI] = ['access-member', 'access-outsider', 'access-ci'];
const UP = ['up', '--name', APP, '--yes', '--wait'];
const tokens = { member: '', outsider: '', deploy: '', trusted: '' };
let laptop: Laptop;

/** The app has one read-only mount of the node from its first release on. */
const composeWith = (mount = '', lines = '') => `services:
  web:
    build: .
    ports: ["80:8000"]
    volumes: ["data:/data", "/etc/os-release:/node-release:ro"${mount && `, "${mount}"`}]
${lines}
volumes:
  data:
`;

const covey = (...args: string[]) => laptop.covey(APP, ...args);
const withToken = (token: string, ...args: string[]) =>
  laptop.attempt(APP, args, { COVEY_TOKEN: token, COVEY_TLS_DIR: '' });

/** Requests a page through node3, and claims to be an admin. */
async function visit(path: string, token: string) {
  const headers = { authorization: `Bearer ${token}`, 'remote-user': 'admin', 'x-webauth-user': 'admin' };
  return requestVia('node3', { host: HOST, path, ca: await rootCertificate('node3'), headers });
}

async function expectOnlyMemberAdmitted(): Promise<void> {
  const { body } = await eventually(
    () => visit('/peer', tokens.member),
    ({ status }) => status === 200,
  );
  expect(body).toContain(
    `remote-user: ${MEMBER}\nx-webauth-user: ${MEMBER}\nremote-email: member@example.com\n`,
  );
  for (const token of [tokens.outsider, tokens.deploy])
    expect((await visit('/peer', token)).status).toBe(401);
  expect((await withToken(tokens.member, 'app', 'list')).all).toContain('has the role site-user and may not');
}

async function expectOnlyHarmlessDeploys(release: string): Promise<void> {
  const before = (await record(APP))?.deploy_id;
  await laptop.write(APP, {
    'compose.yaml': composeWith('/var/run/docker.sock:/docker.sock', '    privileged: true'),
  });
  const refused = await withToken(tokens.deploy, ...UP);
  expect(refused.all).toMatch(/may not add access to the node.*Docker socket.*privileged/s);
  expect(refused.exitCode).not.toBe(0);
  expect((await record(APP))?.deploy_id).toBe(before);

  await laptop.write(APP, { 'compose.yaml': composeWith(), release });
  const { exitCode, all } = await withToken(tokens.deploy, ...UP);
  expect(exitCode, all).toBe(0);
  await eventually(
    () => visit('/release', tokens.member),
    ({ body }) => body === release,
  );
}

async function removeAll(): Promise<void> {
  await removeApp(APP);
  for (const user of [MEMBER, OUTSIDER, CI]) {
    const { exitCode, stderr } = await coveyOn('node1', 'user', 'remove', user);
    if (exitCode !== 0) expect(stderr).toContain('There is no user');
  }
}

beforeAll(async () => {
  laptop = await createLaptop();
  await removeAll();
  const server = await readFile(new URL('../e2e/app/server.pl', import.meta.url), 'utf8');
  const echoing = server.replace('qw(host ', 'qw(remote-user x-webauth-user remote-email host ');
  await laptop.write(APP, { 'compose.yaml': composeWith(), 'server.pl': echoing }, 'test/e2e/app');
  await covey('up', '--domain', HOST, ...ON_NODES, '--no-failover');
  await covey('domain', 'protect', APP, '--sign-in');
  const siteUser = ['--role', 'site-user', '--site'];
  tokens.member = await createUserToken(MEMBER, ...siteUser, HOST, '--email', 'member@example.com');
  tokens.outsider = await createUserToken(OUTSIDER, ...siteUser, 'other.up.lab');
  await covey('user', 'add', CI, '--role', 'operator');
  const createDeployToken = async (...flags: string[]) =>
    JSON.parse(await covey('user', 'token', 'add', CI, '--deploy', APP, '--json', ...flags)).text;
  tokens.deploy = await createDeployToken();
  tokens.trusted = await createDeployToken('--allow-host-access');
});
afterAll(() => removeAll().finally(() => laptop.remove()));

it('refuses the wrong person and the wrong deploy', async () => {
  await expectOnlyMemberAdmitted();
  await expectOnlyHarmlessDeploys('first');
});

it('refuses them after a move', async () => {
  await covey('move', APP, '--to', 'node2', '--replica', 'node1', '--yes');
  await expectOnlyMemberAdmitted();
  await expectOnlyHarmlessDeploys('moved');
});

it('refuses them after a failover', async () => {
  onTestFinished(() => restoreNode('node2', APP), 240_000);
  await kill('node2');
  await eventually(
    () =>
      laptop.attempt(APP, ['move', APP, '--to', 'node1', '--replica', 'node3', '--from-replica', '--yes']),
    ({ exitCode }) => exitCode === 0,
    90_000,
    2_000,
  );
  await expectOnlyMemberAdmitted();
  await expectOnlyHarmlessDeploys('failed over');
});

it('lets a token with the right add access, which the other token can then keep', async () => {
  await laptop.write(APP, { 'compose.yaml': composeWith('/etc/passwd:/node-users:ro') });
  expect((await withToken(tokens.deploy, ...UP)).all).toContain('can read /etc/passwd on the node');
  for (const token of [tokens.trusted, tokens.deploy]) {
    const { exitCode, all } = await withToken(token, ...UP);
    expect(exitCode, all).toBe(0);
  }
  const listed = await covey('user', 'token', 'list', CI);
  expect(listed).toContain(`(deploys ${APP})`);
  expect(listed).toContain(`(deploys ${APP}, may add host access)`);
});
