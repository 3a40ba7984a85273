import { cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { capture, run } from '../../../lab/run.ts';
import { identify } from '../../../src/app/identity.ts';
import { push as pushImage } from '../../e2e/registry.ts';
import {
  composeFile,
  covey,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type PublishedApp,
  record,
  requestVia,
  rootCertificate,
  runOn,
} from '../../e2e/support.ts';

const FORGE = 'forge.lab';
const REGISTRY = `registry.${FORGE}`;
const SHOP = 'forge-shop.lab';
const LOGIN = '/etc/covey/docker';
const BASE_IMAGE = `${REGISTRY}/shop/base:1`;
const WORKER_IMAGE = `${REGISTRY}/shop/worker:1`;
const WORKER = `  worker:
    image: ${WORKER_IMAGE}
    command: [perl, -e, "$$SIG{TERM} = sub { exit 0 }; sleep"]`;

let directory: string;
let forge: PublishedApp;
/** The repository's SSH URL on the forge, through a node that does not run the forge. */
let url: string;
let shop: ReturnType<typeof identify>;
const stack = new AsyncDisposableStack();

/** Runs git in the app's directory, with a key that is registered on the forge. */
const git = (...args: string[]) => {
  const ssh = `ssh -i ${directory}/key -o UserKnownHostsFile=${directory}/known_hosts`;
  const env = { GIT_SSH_COMMAND: ssh, GIT_SSL_CAINFO: join(directory, 'root.pem') };
  return capture(['git', '-C', join(directory, 'shop'), ...args], { env });
};

async function commit(files: Record<string, string>, text: string): Promise<void> {
  for (const [name, content] of Object.entries(files))
    await writeFile(join(directory, 'shop', name), content);
  for (const args of [
    ['add', '--all'],
    ['-c', 'user.name=lab', '-c', 'user.email=lab@lab', 'commit', '--quiet', '--message', text],
  ])
    expect((await git(...args)).exitCode).toBe(0);
}

const push = () => git('push', '--quiet', url, 'master');
const release = async () => (await requestVia('node3', { host: SHOP, path: '/release' })).body;
const forgeCommand = (...args: string[]) =>
  must('node3', 'covey', 'exec', forge.name, 'git', '--', 'forge', ...args);

/** Appends lines to a file on a node, and restores the file when the tests have finished. */
async function appendUntilEnd(node: string, path: string, lines: string): Promise<void> {
  const before = await must(node, 'sh', '-c', '[ ! -e "$1" ] || cat "$1"', 'sh', path);
  const write = async (text: string) =>
    void (await must(node, 'sh', '-c', 'printf %s "$2" > "$1"', 'sh', path, text));
  stack.defer(() => write(before));
  await write(`${before}\n${lines}\n`);
}

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-forge-'));
  stack.defer(() => rm(directory, { recursive: true }));
  await cp('examples/forge', join(directory, 'forge'), { recursive: true });
  await writeFile(join(directory, 'forge/git/ca.pem'), await must('node1', 'cat', '/etc/covey/tls/ca.pem'));
  const published = await lab.publish(join(directory, 'forge'), 'forge');
  forge = { ...identify(published.http, 'master'), ...published };
  await destroy(forge.http);
  stack.defer(() => dropSnapshots(forge));
  stack.defer(() => destroy(forge.http));
  const secret = ['covey', 'secret', 'set', published.http, 'users', '--branch', 'master'];
  expect((await runOn('node1', secret, { input: 'anna:Sesame\n' })).exitCode).toBe(0);
  const deploy = [
    'covey',
    'app',
    'deploy',
    published.http,
    'master',
    '--master',
    'node1',
    '--replica',
    'node2',
  ];
  await must('node3', ...deploy);

  // A new repository needs only to be created, and the keys of its users and of the nodes.
  await forgeCommand('create', 'shop');
  await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', join(directory, 'key')]);
  await forgeCommand('key', await readFile(join(directory, 'key.pub'), 'utf8'));
  await writeFile(join(directory, 'node'), await must('node1', 'cat', '/etc/covey/ssh/id'), { mode: 0o600 });
  await forgeCommand('key', await run(['ssh-keygen', '-y', '-f', join(directory, 'node')]));
  const address = await lab.address('node3');
  url = `ssh://git@${address}:2222/shop.git`;
  const hostKeys = await eventually(
    () => run(['ssh-keyscan', '-t', 'ed25519', '-p', '2222', address]),
    (output) => output.includes('ssh-ed25519'),
  );
  await writeFile(join(directory, 'known_hosts'), `${hostKeys}\n`);
  for (const node of NODES) await appendUntilEnd(node, '/etc/covey/ssh/known_hosts', hostKeys);
  shop = identify(url, 'master');
  stack.defer(() => dropSnapshots(shop));
  stack.defer(() => destroy(url));

  await mkdir(join(directory, 'shop'));
  await cp('test/e2e/app', join(directory, 'shop'), { recursive: true });
  await git('init', '--quiet', '--initial-branch=master');
});
afterAll(() => stack.disposeAsync());

/** Lets node1 reach and trust the forge's registry, until the tests have finished. */
async function trustRegistry(): Promise<void> {
  const certificates = `/etc/docker/certs.d/${REGISTRY}`;
  stack.defer(async () => void (await must('node1', 'rm', '-rf', certificates, `${LOGIN}/config.json`)));
  await appendUntilEnd('node1', '/etc/hosts', `${await lab.address('node2')} ${REGISTRY}`);
  await must('node1', 'mkdir', '-p', certificates);
  await runOn('node1', ['tee', `${certificates}/ca.crt`], { input: await rootCertificate('node1') });
}

const logInToRegistry = () =>
  eventually(
    () =>
      runOn(
        'node1',
        ['docker', '--config', LOGIN, 'login', '--username', 'anna', '--password-stdin', REGISTRY],
        { input: 'Sesame' },
      ),
    ({ exitCode }) => exitCode === 0,
  );

it('an app with private images from the forge’s registry is deployed only after a login', async () => {
  await trustRegistry();
  await logInToRegistry();
  for (const image of [BASE_IMAGE, WORKER_IMAGE])
    await pushImage('node1', 'debian:trixie-slim', image, ['--config', LOGIN]);
  await must('node1', 'docker', '--config', LOGIN, 'logout', REGISTRY);

  const template = await readFile('test/e2e/app/Dockerfile', 'utf8');
  const Dockerfile = template.replace(/^FROM .*$/m, `FROM ${BASE_IMAGE}`);
  await commit({ 'compose.yaml': composeFile(SHOP, WORKER), Dockerfile, release: 'one\n' }, 'The shop');
  expect((await push()).exitCode).toBe(0);
  const deploy = ['app', 'deploy', url, 'master', '--master', 'node1'];
  const refused = await covey('node3', ...deploy);
  expect(refused.exitCode).not.toBe(0);
  expect(refused.stderr).toContain(`${REGISTRY}/`);
  expect(await record(shop.name)).toBeUndefined();

  await logInToRegistry();
  await must('node3', 'covey', ...deploy, '--wait');
  expect(await release()).toBe('one\n');
});

it('a push is deployed through the forge’s webhook', async () => {
  const address = await lab.address('node2');
  const output = await must('node3', 'covey', 'app', 'follow', 'on', shop.name, '--webhook', '--json');
  const hook = JSON.parse(output) as { url: string; secret: string };
  const hookUrl = hook.url.replace(/\/\/[^:]+/, `//${address}`);
  await forgeCommand('hook', 'shop', hookUrl, hook.secret);
  await commit({ release: 'two\n' }, 'Something new');
  const startedAt = performance.now();
  const pushed = await push();
  expect([pushed.exitCode, pushed.stderr]).toEqual([0, '']);
  await eventually(release, (body) => body === 'two\n', 120_000);
  process.stdout.write(`${Math.round(performance.now() - startedAt)} ms from git push to the new page\n`);
});

it('no acknowledged push is lost while the forge moves', async () => {
  const branches: string[] = [];
  let isOver = false;
  const pushing = (async () => {
    for (let count = 1; !isOver; count++) {
      const { exitCode } = await git('push', '--quiet', url, `master:refs/heads/while-it-moves-${count}`);
      // A push that is rejected while the forge is stopped is simply repeated, and loses nothing.
      if (exitCode === 0) branches.push(`refs/heads/while-it-moves-${count}`);
    }
  })();
  const waitForMorePushes = () => {
    const before = branches.length;
    return expect.poll(() => branches.length, { timeout: 60_000 }).toBeGreaterThan(before + 2);
  };
  try {
    await waitForMorePushes();
    await must('node3', 'covey', 'move', forge.name, '--to', 'node2', '--same-commit');
    await waitForMorePushes();
  } finally {
    isOver = true;
    await pushing;
  }
  const { stdout } = await git('ls-remote', url);
  expect(branches.filter((name) => !stdout.includes(name))).toEqual([]);
});

it('the forge lists its repositories only after a login, and serves clones over HTTPS', async () => {
  const ca = await rootCertificate('node2');
  const request = { host: FORGE, ca };
  expect((await requestVia('node3', request)).status).toBe(401);
  const authorization = `Basic ${Buffer.from('anna:Sesame').toString('base64')}`;
  const page = await requestVia('node3', { ...request, headers: { authorization } });
  expect([page.status, page.body]).toEqual([200, expect.stringContaining('shop.git')]);
  await writeFile(join(directory, 'root.pem'), ca);
  const resolveOption = ['-c', `http.curloptResolve=${FORGE}:443:${await lab.address('node3')}`];
  const clone = await git(
    ...resolveOption,
    'clone',
    '--quiet',
    `https://anna:Sesame@${FORGE}/shop.git`,
    join(directory, 'cloned'),
  );
  expect([clone.exitCode, clone.stderr]).toEqual([0, '']);
  expect(await readFile(join(directory, 'cloned/release'), 'utf8')).toBe('two\n');
});
