import { once } from 'node:events';
import { readdir, readFile, rm, stat } from 'node:fs/promises';
import { execa } from 'execa';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { saveCluster } from '../../../src/cli/clusters.ts';
import { whoAmIHandler } from '../../../src/handlers/access/users.ts';
import type { TlsMaterial } from '../../../src/rpc/tls.ts';
import { cliPath } from '../../support/built-package.ts';
import { fakeMemory } from '../../support/memory.ts';
import { createCertificates, createCleanup, startServer } from '../peer/support.ts';
import { createTestUsers, type TestUsers } from '../rpc/tokens.ts';
import { certificates, useCertificates } from './run-cli.ts';

useCertificates();
const cleanup = createCleanup();
afterEach(() => cleanup.run());

let home: string;
let node: TlsMaterial;
let people: TestUsers;
let token: string;
beforeEach(async () => {
  home = certificates.dir('home');
  await rm(home, { recursive: true, force: true });
  vi.stubEnv('HOME', home);
  await rm(certificates.dir('node5'), { recursive: true, force: true });
  node = await certificates.of('node5');
  people = createTestUsers(node.ca);
  token = people.tokenFor({ name: 'bob', role: 'viewer' });
});

/** Starts a peer that accepts tokens and lists one app, named after the caller. */
async function startPeer(tls = node): Promise<string> {
  const Apps = async (_: unknown, { caller }: { caller: { name: string } }) => ({
    apps: [{ name: `app-of-${caller.name}` }],
  });
  const WhoAmI = whoAmIHandler({ memory: fakeMemory({}) });
  const served = await startServer(tls, { Cluster: { Apps, WhoAmI } }, people.admission);
  cleanup.add(() => served.stop(0));
  return `127.0.0.1:${served.port}`;
}

/** Runs the CLI as on a laptop without any certificate. */
function runCli(args: string[], { input = '', ...env }: Record<string, string> = {}) {
  return execa(process.execPath, [cliPath, ...args], {
    env: { PATH: '/usr/bin:/bin', HOME: home, ...env },
    extendEnv: false,
    reject: false,
    input,
    timeout: 20_000,
  });
}

describe('covey login', () => {
  test('saves the token, which later commands use', async () => {
    const peer = await startPeer();
    const loggedIn = await runCli(['login', peer, '--name', 'office'], { input: `${token}\n` });
    expect(loggedIn).toMatchObject({
      stderr: '',
      exitCode: 0,
      stdout: 'Logged in to the cluster office as bob (viewer). It is now the default cluster.',
    });
    expect((await runCli(['app', 'list'])).stdout).toContain('app-of-bob');
    expect((await runCli(['debug', 'health'])).stdout).toBe(`${peer}  SERVING`);
    const directory = `${home}/.covey/clusters/office`;
    expect((await readdir(directory)).toSorted()).toEqual(['ca.pem', 'peers', 'token']);
    expect((await stat(`${directory}/token`)).mode & 0o777).toBe(0o600);
    const { stdout } = await runCli(['cluster', 'list']);
    expect(stdout.split('\n')[1]?.split(/ {2,}/)).toEqual(['office', 'yes', 'token', peer]);
  });

  test('covey logout deletes the saved cluster, even if the token is no longer valid', async () => {
    const peer = await startPeer();
    const keys = { ca: node.ca, cert: '', key: '', token };
    await saveCluster({ name: 'office', peers: [peer], keys });
    people.revoke('bob');
    expect(await runCli(['app', 'list'])).toMatchObject({
      exitCode: 77,
      stderr: expect.stringContaining('nor a valid token'),
    });
    expect(await runCli(['logout'])).toMatchObject({
      exitCode: 0,
      stdout: expect.stringMatching(/^Logged out of the cluster office\./),
    });
    expect(await readdir(`${home}/.covey/clusters`)).toEqual([]);
    expect(await runCli(['logout'])).toMatchObject({
      exitCode: 66,
      stderr: expect.stringContaining('No cluster is selected.'),
    });
  });

  test('does not echo the token at its prompt', async () => {
    const peer = await startPeer();
    const command = `${process.execPath} ${cliPath} login ${peer}`;
    const env = { PATH: '/usr/bin:/bin', HOME: home, TERM: 'dumb' };
    const running = execa('script', ['-qec', command, '/dev/null'], {
      env,
      extendEnv: false,
      timeout: 20_000,
    });
    await once(running.stdout, 'data');
    running.stdin.write(`${token}\r`);
    const { stdout } = await running;
    expect(stdout).toMatch(
      /^Token: \s+Logged in to the cluster 127\.0\.0\.1 as bob \(viewer\)\. It is now the default cluster\.\s*$/,
    );
  });

  test.each([
    ['Ctrl-C', '\u0003'],
    ['Ctrl-D', '\u0004'],
  ])('exits with 130 on %s at the prompt', async (_, key) => {
    const command = `${process.execPath} ${cliPath} login 127.0.0.1:1`;
    const env = { PATH: '/usr/bin:/bin', HOME: home, TERM: 'dumb' };
    const options = { env, extendEnv: false, timeout: 20_000, reject: false };
    const running = execa('script', ['-qec', command, '/dev/null'], options);
    await once(running.stdout, 'data');
    running.stdin.write(key);
    expect(await running).toMatchObject({
      exitCode: 130,
      stdout: expect.stringContaining('covey: Interrupted'),
    });
  });

  test('reads the token from COVEY_TOKEN, and skips an unreachable peer', async () => {
    const peer = await startPeer();
    const loggedIn = await runCli(['login', `127.0.0.1:1,${peer}`, '--json'], { COVEY_TOKEN: token });
    expect(loggedIn).toMatchObject({ stderr: '', exitCode: 0 });
    expect(JSON.parse(loggedIn.stdout)).toEqual({
      cluster: '127.0.0.1',
      current: true,
      user: 'bob',
      role: 'viewer',
    });
    expect((await runCli(['app', 'list'])).stdout).toContain('app-of-bob');
    const loggedOut = await runCli(['logout', '127.0.0.1', '--json']);
    expect(JSON.parse(loggedOut.stdout)).toEqual({ cluster: '127.0.0.1' });
  });

  test.each([
    ['empty input', () => '', 65, 'No token was provided.'],
    ['a truncated token', () => token.slice(3), 65, 'The token is incomplete or is not a covey token.'],
    [
      'a token that is no longer valid',
      () => createTestUsers(node.ca).tokenFor({ name: 'bob', role: 'viewer' }),
      ...([77, 'rejected the token.'] as const),
    ],
  ])('rejects %s and saves nothing', async (_, input, exitCode, message) => {
    const peer = await startPeer();
    expect(await runCli(['login', peer], { input: input() })).toMatchObject({
      exitCode,
      stderr: expect.stringContaining(message),
    });
    await expect(readdir(`${home}/.covey`)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  test.each([
    ['instead of a node', () => [`${token}/`], 65, 'is not a valid peer address'],
    ['after the node', () => ['node1', token], 64, 'too many arguments'],
    ['after the node, with --json', () => ['node1', token, '--json'], 64, 'too many arguments'],
  ])('does not print a token that was typed %s', async (_, args, exitCode, message) => {
    const wrong = await runCli(['login', ...args()]);
    expect(wrong).toMatchObject({ exitCode, stderr: expect.stringContaining(message) });
    expect(wrong.stderr).not.toContain(token.slice(20, 60));
  });

  test('does not send the token to a peer with another CA', async () => {
    const otherCertificates = await createCertificates();
    cleanup.add(otherCertificates.remove);
    const peer = await startPeer(await otherCertificates.of('node5'));
    expect(await runCli(['login', peer], { input: token })).toMatchObject({
      exitCode: 69,
      stderr: expect.stringContaining(`${peer} is not a node of the cluster that issued the token.`),
    });
  });

  test('neither login nor logout replaces or deletes a saved certificate', async () => {
    const peer = await startPeer();
    await saveCluster({ name: 'office', peers: [peer], keys: await certificates.of('eve', 'operator') });
    expect(await runCli(['login', peer, '--name', 'office'], { input: token })).toMatchObject({
      exitCode: 73,
      stderr: expect.stringContaining('A cluster named office is already saved with a certificate.'),
    });
    expect(await runCli(['logout', 'office'])).toMatchObject({
      exitCode: 72,
      stderr: expect.stringContaining(
        'Cannot log out of the cluster office: it is saved with a certificate, not a token.',
      ),
    });
    expect(await readFile(`${home}/.covey/clusters/office/operator.key`, 'utf8')).toContain('PRIVATE KEY');
    // The owner of a certificate can set a token to see what another user would see.
    expect((await runCli(['app', 'list'])).stdout).toContain('app-of-eve');
    expect((await runCli(['app', 'list'], { COVEY_TOKEN: token })).stdout).toContain('app-of-bob');
    const named = await runCli(['app', 'list', '--cluster', 'office'], { COVEY_TOKEN: token });
    expect(named.stdout).toContain('app-of-eve');
  });
});

describe('COVEY_TOKEN without a login', () => {
  test('authenticates if a peer address is given', async () => {
    const peer = await startPeer();
    const found = await runCli(['app', 'list', '--peer', peer], { COVEY_TOKEN: token });
    expect(found).toMatchObject({ stderr: '', exitCode: 0, stdout: expect.stringContaining('app-of-bob') });
    const ca = `${certificates.dir('node5')}/ca.pem`;
    expect((await runCli(['app', 'list', '--peer', peer, '--ca', ca], { COVEY_TOKEN: token })).exitCode).toBe(
      0,
    );
  });

  test('fails if --ca is missing or belongs to another cluster', async () => {
    const otherCertificates = await createCertificates();
    cleanup.add(otherCertificates.remove);
    const peer = await startPeer();
    const env = { COVEY_TOKEN: token };
    const wrong = await runCli(
      ['app', 'list', '--peer', peer, '--ca', `${otherCertificates.dir('ca')}/ca.pem`],
      env,
    );
    expect(wrong).toMatchObject({
      exitCode: 65,
      stderr: expect.stringContaining('The token and the CA certificate belong to different clusters.'),
    });
    const none = await runCli(['app', 'list', '--peer', peer, '--ca', '/nowhere'], env);
    expect(none).toMatchObject({
      exitCode: 66,
      stderr: expect.stringContaining('The CA certificate /nowhere does not exist.'),
    });
  });
});
