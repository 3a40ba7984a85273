// The commands with which a tenant works on their app's containers. The tests run in order, on one app.
import { readFile, truncate } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { useOnlyCatalog } from '../../e2e/catalogs.ts';
import { waitForPeer } from '../../e2e/peer-settings.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import { covey, eventually, must, record, runOn } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { createUserToken } from '../../e2e/web-ui.ts';
import { dokployTemplate } from '../../support/templates.ts';

const [APP, RENAMED, CRASHING, INSTALLED] = ['one-off', 'one-off-renamed', 'crashing', 'installed'];
const [TENANT, OTHER_TENANT] = ['runner', 'bystander'];
const HOST = `www.${TENANT}.lab`;
const WEB = `${APP}:web`;
/** A tenant's build pulls its base image from a registry. Only node1 has one. */
const BASE = `${REGISTRY}/debian:1`;

/** An ordinary project. The service `local` serves a greeting on its loopback address only. */
const COMPOSE_FILE = `services:
  web:
    build: .
    container_name: notes
    restart: unless-stopped
    ports: ["80:8000"]
    environment: { DATABASE_URL: "postgres://notes:\${PASSWORD}@db/notes" }
    volumes: ["./data:/data:z", "uploads:/uploads"]
  local:
    build: .
    init: true
    restart: unless-stopped
    command: [perl, /srv/local.pl]
volumes:
  uploads:
`;
const LOCAL_SERVER = `use IO::Socket::INET;
my $server = IO::Socket::INET->new(LocalAddr => '127.0.0.1:9000', Listen => 8) or die;
while (my $client = $server->accept) {
    while (<$client>) { last if /^\\r?$/ }
    print {$client} "HTTP/1.0 200 OK\\r\\n\\r\\nloopback";
    close $client;
}
`;
const CRASHING_COMPOSE_FILE = `services:
  web:
    build: .
    ports: ["80:8000"]
    env_file: .env
    command: ['sh', '-c', 'echo "rejected $$PASSWORD"; exit 1']
`;

const cleanup = new AsyncDisposableStack();
const tokens = new Map<string, string>();
let laptop: Laptop;

const cliAs = (user: string, ...args: string[]) =>
  laptop.attempt('.', args, { COVEY_TOKEN: tokens.get(user) ?? '' });
const runScript = (script: string, app = APP) => cliAs(TENANT, 'run', app, 'web', '--', 'sh', '-c', script);
const inWeb = (...argv: string[]) => must('node3', 'covey', 'exec', APP, 'web', '--', ...argv);
const readLocal = (path: string) => readFile(laptop.pathOf(path), 'utf8');
const temporaryOn = (node: string) =>
  must(node, 'docker', 'ps', '--all', '--quiet', '--filter', 'label=covey.temporary');

/** Runs the CLI as the app's owner, and returns its output. It must succeed. */
async function asOwner(...args: string[]): Promise<string> {
  const { exitCode, all } = await cliAs(TENANT, ...args);
  expect(exitCode, all).toBe(0);
  return all;
}

/** Resolves with the first output of a running command. Rejects if it exits without any. */
const firstOutput = (command: ReturnType<typeof cliAs>) =>
  new Promise<string>((resolve, reject) => {
    command.stdout.once('data', (data) => resolve(`${data}`));
    void command.then(({ all }) => reject(new Error(`The command has exited: ${all}`)));
  });

async function forwardPort(target: string) {
  const command = cliAs(TENANT, 'port-forward', APP, `0:${target}`, '--json');
  onTestFinished(() => void command.kill('SIGINT'));
  const { localPort } = JSON.parse(await firstOutput(command)).listening;
  const get = async (path: string) => (await fetch(`http://127.0.0.1:${localPort}${path}`)).text();
  return { command, get };
}

async function removeAll(): Promise<void> {
  for (const app of [APP, RENAMED, CRASHING, INSTALLED]) await removeApp(app);
  for (const user of [TENANT, OTHER_TENANT]) await covey('node1', 'user', 'remove', user);
  await must('node1', 'consul', 'kv', 'delete', '-recurse', 'covey/former-names/');
}

beforeAll(async () => {
  laptop = cleanup.adopt(await createLaptop(), ({ remove }) => remove());
  await removeAll();
  await startRegistry('node1');
  cleanup.defer(() => stopRegistry('node1'));
  cleanup.defer(removeAll);
  await push('node1', 'debian:trixie-slim', BASE);
  for (const user of [TENANT, OTHER_TENANT]) {
    const limits = ['--repo', 'covey:*', '--domain', `*.${user}.lab`, '--apps', '1', '--disk', '100M'];
    tokens.set(user, await createUserToken(user, '--role', 'tenant', ...limits));
  }
  const files = {
    'compose.yaml': COMPOSE_FILE,
    'local.pl': LOCAL_SERVER,
    Dockerfile: `FROM ${BASE}\nCOPY server.pl local.pl release /srv/\nCMD ["perl", "/srv/server.pl"]\n`,
  };
  await laptop.write(APP, files, NOTES_TEMPLATE);
  const placement = ['--master', 'node1', '--replica', 'node2', '--yes'];
  await asOwner('up', `./${APP}`, '--domain', HOST, '--generate', 'PASSWORD', ...placement);
  await laptop.write('theme', { 'css/site.css': 'first\n' });
});
afterAll(() => cleanup.disposeAsync());

describe('another tenant', () => {
  it('can neither copy files, run a command, forward a port, read saved logs nor stop the app', async () => {
    for (const args of [
      ['cp', `${WEB}:/uploads`, 'foreign'],
      ['cp', 'theme', `${WEB}:/uploads`],
      ['logs', APP, '--previous'],
    ])
      expect(await cliAs(OTHER_TENANT, ...args)).toMatchObject({ exitCode: 66, stdout: '' });
    for (const args of [
      ['run', APP, 'web', '--', 'true'],
      ['port-forward', APP, '0:web:8000'],
    ])
      expect((await cliAs(OTHER_TENANT, ...args)).stderr).toContain(`There is no app ${APP}`);
    expect((await cliAs(OTHER_TENANT, 'stop', APP)).exitCode).not.toBe(0);
    expect((await record(APP))?.stopped).toBeFalsy();
  });

  it('reads the saved logs of their own failed first deploy, without its secrets', async () => {
    await laptop.write(CRASHING, {
      'compose.yaml': CRASHING_COMPOSE_FILE,
      Dockerfile: `FROM ${BASE}\n`,
      '.env': 'PASSWORD=very-secret-value\n',
    });
    const flags = ['--domain', `www.${OTHER_TENANT}.lab`, '--master', 'node1', '--yes'];
    const up = await cliAs(OTHER_TENANT, 'up', `./${CRASHING}`, ...flags);
    expect(up.all).toContain('--previous --failed');
    const logs = await cliAs(OTHER_TENANT, 'logs', CRASHING, '--previous');
    expect(logs.stdout, `${up.all}\n${logs.stderr}`).toContain(`rejected \${PASSWORD}`);
  });

  it('cannot use a domain outside their limits', async () => {
    const flags = ['--domain', 'bank.example.lab', '--master', 'node1', '--yes'];
    const { exitCode, stderr } = await cliAs(OTHER_TENANT, 'up', `./${CRASHING}`, ...flags);
    expect(exitCode).not.toBe(0);
    expect(stderr).toContain('bank.example.lab');
    // The app would also fail if it started.
    expect(stderr).not.toContain('--previous --failed');
  });

  it('installs a template, and owns its app', async () => {
    const web = { build: { dockerfile_inline: `FROM ${BASE}` }, init: true, command: ['sleep', 'infinity'] };
    const compose = JSON.stringify({ services: { web } });
    cleanup.use(await useOnlyCatalog(dokployTemplate(INSTALLED, { compose })));
    const flags = ['--master', 'node1', '--no-replica', '--yes'];
    const { exitCode, all } = await cliAs(OTHER_TENANT, 'up', `catalog:${INSTALLED}`, ...flags);
    expect(exitCode, all).toBe(0);
    expect(await record(INSTALLED)).toMatchObject({ owner: OTHER_TENANT });
  });
});

describe('covey cp', () => {
  it('copies in both directions, and the printed command restores the replaced file', async () => {
    expect(await asOwner('cp', 'theme', `${WEB}:/uploads`)).toBe(
      `Copied 1 file (6 B) to ${WEB}:/uploads/theme.`,
    );
    await laptop.write('theme', { 'css/site.css': 'second\n' });
    const output = await asOwner('cp', 'theme', `${WEB}:/uploads`);
    expect(await inWeb('cat', '/uploads/theme/css/site.css')).toBe('second\n');
    const [, restore = ''] = /^ {2}covey (snapshot restore .*@\+before-copy)$/m.exec(output) ?? [];
    await asOwner(...restore.split(' '), '--yes');

    await asOwner('cp', `${WEB}:/uploads/theme`, 'restored');
    expect(await readLocal('restored/css/site.css')).toBe('first\n');
    expect(await laptop.covey('.', 'app', 'history', APP)).toMatch(/\bcp\b/);
  });

  it("copies from and to a node's own files with the CLI of that node", async () => {
    const script = `cd "$(mktemp -d)"; trap 'rm -r "$PWD"' EXIT; echo from-node > note
      covey cp note ${WEB}:/uploads >&2; covey --json cp ${WEB}:/uploads/note "$PWD/back" >&2; cat back`;
    expect(await must('node3', 'sh', '-ec', script)).toBe('from-node\n');
  });

  it('rejects a copy over the quota, and replaces a file without a snapshot only with `--force`', async () => {
    await laptop.write('.', { large: '', release: 'patched\n' });
    await truncate(laptop.pathOf('large'), 150 * 1024 ** 2);
    expect((await cliAs(TENANT, 'cp', 'large', `${WEB}:/uploads`)).all).toContain('exceeds the disk quota');

    expect((await cliAs(TENANT, 'cp', 'release', `${WEB}:/srv`)).all).toContain('--force');
    expect(await asOwner('cp', 'release', `${WEB}:/srv`, '--force')).toContain('no snapshot');
    expect(await inWeb('cat', '/srv/release')).toBe('patched\n');
  });
});

describe('covey run and covey port-forward', () => {
  it("runs a command with the app's variables, volume and network", async () => {
    const script = 'echo "$DATABASE_URL"; getent hosts local && echo first > /data/notes; exit 3';
    expect(await runScript(script)).toMatchObject({
      exitCode: 3,
      stdout: expect.stringMatching(/^postgres:\/\/notes:.+@db/),
    });
    const piped = await runOn('node3', ['covey', 'run', APP, 'web', '--', 'cat', '/data/notes', '-'], {
      input: 'given',
    });
    expect(piped).toMatchObject({ exitCode: 0, stdout: 'first\ngiven' });
    expect(await temporaryOn('node1')).toBe('');
  });

  it('a move terminates a run without losing its writes, and a forwarded port follows the app', async () => {
    const web = await forwardPort('web:8000');
    expect(await web.get('/notes')).toBe('first\n');
    const writer = runScript('i=0; while i=$((i+1)); echo $i >> /data/notes; do echo $i; sleep 0.2; done');
    onTestFinished(() => void writer.kill('SIGINT'));
    await firstOutput(writer);
    expect(await inWeb('cat', '/proc/1/cmdline')).toContain('server.pl');

    await must('node3', 'covey', 'move', APP, '--to', 'node2');
    const { exitCode, stdout, stderr } = await writer;
    expect(exitCode).not.toBe(0);
    expect(stderr).toContain('The command was terminated');
    expect(await record(APP)).toMatchObject({ master: 'node2' });
    expect(await temporaryOn('node1')).toBe('');
    expect(await web.get('/notes')).toContain(`first\n${stdout}\n`);

    web.command.kill('SIGINT');
    expect((await web.command).exitCode).toBe(0);
    const history = await must('node3', 'covey', 'app', 'history', APP, '--json', '--limit', '4');
    const names = JSON.parse(history).operations.map(({ operation }: { operation: string }) => operation);
    expect(names).toEqual(['run', 'port-forward', 'run', 'deploy']);
  });

  it("forwards to a container's loopback, and reports a port on which nothing listens", async () => {
    const local = await forwardPort('local:9000');
    expect(await local.get('/')).toBe('loopback');
    const unused = await forwardPort('local:9001');
    const failure = firstOutput(unused.command);
    await expect(unused.get('/')).rejects.toThrow();
    expect(await failure).toContain('Nothing listens on port 9001');
  });
});

it('runs commands and copies files after the app was stopped and moved, but forwards no port', async () => {
  await asOwner('stop', APP);
  await laptop.covey('.', 'move', APP, '--to', 'node1');
  expect((await cliAs(TENANT, 'port-forward', APP, '0:web:8000')).stderr).toContain('is stopped');
  expect((await runScript('head -n 1 /data/notes')).stdout).toBe('first');
  await asOwner('cp', 'theme/css/site.css', `${WEB}:/uploads/added.css`);
  await asOwner('cp', `${WEB}:/uploads`, 'moved');
  expect(await readLocal('moved/theme/css/site.css')).toBe('first\n');
  await asOwner('start', APP);
  expect(await inWeb('cat', '/uploads/added.css')).toBe('second\n');
  expect(await must('node1', 'ls', '-A', '/var/lib/buttervolume/copies')).toBe('');
});

it('lets the tenant restart and rename the app, even at their limit of apps', async () => {
  await asOwner('restart', APP);
  await asOwner('app', 'rename', APP, RENAMED);
  expect(await record(RENAMED)).toMatchObject({ owner: TENANT, former_names: [{ name: APP }] });
  expect(await fetchPage('node3', HOST, '/notes')).toMatch(/^first\n/);
});

it('removes the container of a run after a crash of the peer', async () => {
  const running = runScript('echo started; exec sleep 600', RENAMED);
  await firstOutput(running);
  onTestFinished(() => waitForPeer('node1'), 150_000);
  await must('node1', 'docker', 'restart', '--time', '0', 'covey-peer');
  expect((await running).exitCode).not.toBe(0);
  await eventually(
    () => temporaryOn('node1'),
    (ids) => ids === '',
  );
});
