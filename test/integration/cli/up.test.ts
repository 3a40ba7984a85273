import { mkdir, mkdtemp, rm, symlink, truncate, writeFile } from 'node:fs/promises';
import { tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { App } from '../../../src/generated/covey/v1/App.ts';
import type { NodesReply } from '../../../src/generated/covey/v1/NodesReply.ts';
import type { Plan } from '../../../src/generated/covey/v1/Plan.ts';
import type { SettingsReply } from '../../../src/generated/covey/v1/SettingsReply.ts';
import type { UpRequest__Output as UpRequest } from '../../../src/generated/covey/v1/UpRequest.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { shellQuote } from '../../../src/lib/shell-quote.ts';
import { cliPath } from '../../support/built-package.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

let root: string;
let env: Record<string, string>;
beforeAll(async () => {
  const { dockerConfig } = await dockerTools();
  env = { PATH: process.env.PATH ?? '', DOCKER_CONFIG: dockerConfig, DOCKER_HOST: 'unix:///nowhere.sock' };
  root = await mkdtemp(join(tmpdir(), 'covey-up-'));
});
afterAll(() => rm(root, { recursive: true }));

const COMPOSE = `services:
  web:
    image: shop:1
    ports: ["8080:80"]
    environment: { DATABASE_URL: "postgres://shop:\${PASSWORD:?}@db/shop" }
  db:
    image: postgres:17
    volumes: ["./data:/var/lib/postgresql/data"]
`;
const FILES = { 'compose.yaml': COMPOSE, '.env': 'PASSWORD=made-up-value\n', 'data/PG_VERSION': '17\n' };

/** Creates a project in a directory called `shop`. */
async function createProject(files: Record<string, string>): Promise<string> {
  const dir = join(await mkdtemp(join(root, 'case-')), 'shop');
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(dir, name)), { recursive: true });
    await writeFile(join(dir, name), text);
  }
  return dir;
}

const PLAN: Plan = {
  app: 'shop',
  operation: 'deploy',
  steps: [
    { id: 'fetch@node3', node: 'node3', title: 'fetch' },
    { id: 'build@node2', node: 'node2', title: 'build' },
  ],
  summary: {
    master: 'node2',
    slave: 'node3',
    sites: [{ url: 'https://shop.example.com', service: 'web', port: 80 }],
  },
};

/** Runs a command against a peer with at most one app, and returns what the peer has received. */
async function run(
  args: string[],
  cluster: {
    app?: App;
    settings?: SettingsReply;
    plan?: Plan;
    finalPlan?: Plan;
    nodes?: NodesReply;
    hasDataRisk?: boolean;
  } = {},
) {
  const requests: UpRequest[] = [];
  let pushes = 0;
  const served = await startFakePeer({
    Apps: async () => ({ apps: cluster.app ? [cluster.app] : [] }),
    App: async () => ({ containers: [{ service: 'web' }] }),
    WhoAmI: async () => ({ name: 'alice', role: 'admin' }),
    Nodes: async () => cluster.nodes ?? { checksAddresses: true },
    BaseDomain: async () => ({}),
    async *Files() {
      yield* [];
    },
    Settings: async () => ({ ...cluster.settings, urls: ['https://shop.example.com'] }),
    async *Push(inputs) {
      pushes += 1;
      for await (const input of inputs) if (input.start) yield { there: {} };
      yield { end: { app: 'shop' } };
    },
    async *Up(request) {
      requests.push(request);
      if (request.refuseDataRisks && cluster.hasDataRisk)
        throw new CoveyError('refused', 'The deploy needs a confirmation.', { reason: 'data-risk' });
      yield { plan: (request.planOnly ? undefined : cluster.finalPlan) ?? cluster.plan ?? PLAN };
      if (!request.planOnly) yield { outcome: { app: 'shop', deployId: 'id-1' } };
    },
  });
  const result = await covey([...args, ...peerArgs(served)], env);
  return { ...result, requests, pushes };
}

test('the first covey up shows the summary, lets the peer choose the nodes with --yes, and ends with the URL', async () => {
  const dir = await createProject(FILES);
  const { stdout, stderr, requests } = await run(['up', dir, '--domain', 'shop.example.com', '--yes']);
  expect(stderr).toBe('');
  expect(stdout).toMatch(/\(2 files, \d+ B\)/);
  expect(stdout).toContain('nodes: node2 (master), node3 (replica)\n');
  expect(stdout).toMatch(/\nhttps:\/\/shop\.example\.com$/);
  expect(stdout).not.toContain('made-up-value');
  expect(stdout).not.toContain('node2  build');
  expect(requests).toMatchObject([
    { planOnly: true, master: '' },
    {
      app: 'shop',
      master: '',
      slave: '',
      addDomains: ['shop.example.com'],
      paths: [{ path: './data', use: 'data', inferred: true }],
      update: false,
      variables: {
        files: [{ path: '.env', variables: [{ name: 'PASSWORD', value: Buffer.from('made-up-value') }] }],
      },
    },
  ]);
});

test('a later covey up from a clone without .env keeps the settings and omits the data', async () => {
  const dir = await createProject({ 'prod.yaml': COMPOSE, 'data/PG_VERSION': '17\n' });
  const checked = await covey(['check', dir, '-f', 'prod.yaml', '--generate', 'PASSWORD', '--json'], env);
  const project = { path: '', files: ['prod.yaml'], profiles: ['mail'] };
  const settings = {
    hasSettings: true,
    source: { upload: 'a'.repeat(40) },
    project,
    paths: [{ path: './data', use: 'data' }],
    variables: [{ name: 'PASSWORD', file: '.env' }],
    variablesVersion: '1',
    volumes: [JSON.parse(checked.stdout).summary.paths[0].volume],
  };
  const { stdout, stderr, requests } = await run(['up', dir], { app: { name: 'shop' }, settings });
  expect(stderr).toBe('');
  expect(stdout).toMatch(/\(1 file, \d+ B\)/);
  expect(stdout).not.toContain('Local changes');
  expect(requests.at(-1)).toMatchObject({ planOnly: false, project, master: '', variables: { files: [] } });
});

test('covey up sends a service variable, and makes up no value for a stored one', async () => {
  const dir = await createProject(FILES);
  const settings = {
    hasSettings: true,
    source: { upload: 'a'.repeat(40) },
    variables: [{ name: 'web:CONSUL_CHECK_URLS', file: '' }],
    variablesVersion: '1',
  };
  const args = ['up', dir, '--yes', '--env', 'web:GREETING=a=$b', '--env', 'db:DOCKER_HOST'];
  const { stderr, requests } = await run(args, { app: { name: 'shop' }, settings });
  expect(stderr).toBe('');
  expect(requests.at(-1)?.variables?.set).toEqual([
    { name: 'web:GREETING', value: Buffer.from('a=$b') },
    { name: 'db:DOCKER_HOST', value: Buffer.from('unix:///nowhere.sock') },
  ]);
});

test('a later covey up does not repeat the warnings about its upload', async () => {
  const dir = await createProject({
    ...FILES,
    '.env.staging': 'TOKEN=other\n',
    '.coveyignore': '!.env.staging\n',
  });
  const first = await run(['up', dir, '--yes']);
  expect(first.stdout).toContain('.env.staging');
  const { acceptedUploadWarnings } = first.requests.at(-1) ?? {};
  const settings = { hasSettings: true, source: { upload: 'a'.repeat(40) }, acceptedUploadWarnings };
  const later = await run(['up', dir, '--yes'], { app: { name: 'shop' }, settings });
  expect(later).toMatchObject({ stderr: '', requests: [{ acceptedUploadWarnings }] });
  expect(later.stdout).not.toContain('.env.staging');
});

test.each([
  ['a new app', undefined, true],
  ['an app whose builds have had them', true, true],
  ['an app from 0.3.0, whose image may serve its files', false, false],
])('covey up decides whether `COPY . .` gets the env files of %s', async (_, before, envInBuilds) => {
  const compose = 'services: { web: { build: . } }';
  const dir = await createProject({ 'compose.yaml': compose, Dockerfile: 'FROM x\nCOPY . .', '.env': 'A=b' });
  const settings = { hasSettings: true, source: { upload: 'a'.repeat(40), envInBuilds: before } };
  const cluster = before === undefined ? {} : { app: { name: 'shop' }, settings };
  const { stdout, requests } = await run(['up', dir, '--name', 'shop', '--yes'], cluster);
  expect(requests.at(-1)?.source).toMatchObject({ envInBuilds });
  expect(stdout.includes('only if it names the file')).toBe(!envInBuilds);
});

test('covey up stores no guessed path if only the cluster has the variable that names it', async () => {
  const dir = await createProject({ 'compose.yaml': COMPOSE.replace('./data', '$DATA') });
  const variables = ['PASSWORD', 'DATA'].map((name) => ({ name, file: '.env' }));
  const settings = {
    hasSettings: true,
    source: { upload: 'a'.repeat(40) },
    variables,
    variablesVersion: '1',
  };
  const result = await run(['up', dir, '--yes'], { app: { name: 'shop' }, settings });
  expect(result).toMatchObject({ stderr: '', requests: [{ planOnly: false, paths: [] }] });
});

test('covey up --update -f docker/compose.yml requests the script, and the project in ./docker', async () => {
  const dir = await createProject({ 'docker/compose.yml': COMPOSE, 'docker/.env': FILES['.env'] });
  const { stderr, requests } = await run(['up', dir, '-f', 'docker/compose.yml', '--update', '--yes']);
  expect(stderr).toBe('');
  expect(requests.at(-1)).toMatchObject({
    app: 'shop',
    update: true,
    project: { path: 'docker', files: ['compose.yml'] },
    variables: { files: [{ path: 'docker/.env' }] },
  });
});

test('covey check --path finds update.sh in the root of the source, as a node does', async () => {
  const dir = await createProject({ 'deploy/compose.yaml': 'services: {web: {image: a}}', 'update.sh': '' });
  const { stdout } = await covey(['check', dir, '--path', 'deploy', '--json'], env);
  expect(JSON.parse(stdout).release.hasUpdateScript).toBe(true);
});

const legacy = { app: { name: 'shop_main.ddb14', repo: 'covey:shop', branch: 'main' } };
const fromGit = {
  app: { name: 'shop' },
  settings: { hasSettings: true, source: { repo: 'https://git.example.com/other', branch: 'main' } },
};

test.each([
  ['a variable has no value', { 'compose.yaml': COMPOSE }, {}, 65, 'PASSWORD'],
  ['PostgreSQL is running', { ...FILES, 'data/postmaster.pid': '1\n' }, {}, 72, 'postmaster.pid'],
  ['covey app push deployed the project', FILES, legacy, 73, 'covey app adopt shop_main.ddb14'],
  ['the name belongs to an app from git', FILES, fromGit, 73, '--name shop --yes'],
])('covey up --yes sends nothing if %s', async (_, files, cluster, exitCode, text) => {
  expect(await run(['up', await createProject(files), '--yes'], cluster)).toMatchObject({
    exitCode,
    stderr: expect.stringContaining(text),
    pushes: 0,
    requests: [],
  });
});

test('a change that drops a volume is not deployed without a confirmation', async () => {
  const warning = { reason: 'volume-removed', message: 'Volume shop_db is removed.' };
  const services = [{ service: 'db', change: 'removed' }];
  const cluster = { ...fromGit, plan: { ...PLAN, services, warningDetails: [warning] }, hasDataRisk: true };
  expect(await run(['env', 'remove', 'shop', 'DB'], cluster)).toMatchObject({
    exitCode: 65,
    // The app's summary is not repeated, and the warning is only in the error.
    stdout: '\nPlan: deploy shop\n  db  removed\n',
    stderr: expect.stringContaining('is removed.'),
    requests: [{ refuseDataRisks: true }, { planOnly: true, variables: { unset: ['DB'] } }],
  });
});

test('covey up URL sends the repository, and --json ends with the outcome', async () => {
  const source = ['https://git.example.com/shop.git', '--branch', 'main'];
  const { stdout, requests } = await run([
    'up',
    ...source,
    '--replica',
    'node3',
    '-e',
    'A=b=c',
    '--yes',
    '--json',
  ]);
  expect(JSON.parse(stdout.split('\n').at(-1) ?? '')).toMatchObject({ outcome: { app: 'shop' } });
  expect(requests.at(-1)).toMatchObject({
    app: 'shop',
    source: { repo: source[0], branch: 'main' },
    slave: 'node3',
    variables: { set: [{ name: 'A', value: Buffer.from('b=c') }] },
  });
});

test('covey check reports the data as protected only for covey up', async () => {
  const dir = await createProject(FILES);
  const [plain, forUp] = await Promise.all([
    covey(['check', dir], env),
    covey(['check', dir, '--domain', 'shop.example.com', '--json'], env),
  ]);
  expect(plain.stdout).toMatch(/^shop: valid, but 1 data path is not protected\n/);
  expect(plain.stdout).toMatch(/\n {2}covey up \S+ --domain app\.example\.com$/);
  expect(forUp.stdout).not.toContain('made-up-value');
  expect(JSON.parse(forUp.stdout)).toMatchObject({
    problems: [],
    unprotected: [],
    release: { domains: ['shop.example.com'] },
  });
});

test('covey up without a compose file fails and sends nothing', async () => {
  const dir = await createProject({ 'index.html': '' });
  const { exitCode, stderr, requests, pushes } = await run(['up', dir, '--yes']);
  expect(stderr).toMatch(/no compose file/i);
  expect({ exitCode, requests, pushes }).toEqual({ exitCode: 65, requests: [], pushes: 0 });
});

test.each<[string, (dir: string) => Promise<void>, string]>([
  ['a link that leaves the directory', (dir) => symlink('../outside', join(dir, 'escape')), 'escape'],
  ['too much data', (dir) => truncate(join(dir, 'data/PG_VERSION'), 2 ** 33), 'too large to upload'],
])('covey check lists %s as a problem, and still prints the release', async (_, change, text) => {
  const dir = await createProject(FILES);
  await change(dir);
  const { stdout } = await covey(['check', dir, '--up', '--json'], env);
  expect(JSON.parse(stdout)).toMatchObject({ problems: [expect.stringContaining(text)], release: {} });
});

const planWith = (reason: string): Plan => ({
  ...PLAN,
  warningDetails: [{ kind: 'lifecycle', reason, message: 'shop is stopped.' }],
});

test('covey up --no-start asks the peer to leave the app stopped', async () => {
  const args = ['up', await createProject(FILES), '--no-start', '--yes'];
  const current = await run(args, { plan: planWith('stays-stopped') });
  expect(current.requests.at(-1)).toMatchObject({ noStart: true, planOnly: false });
});

test('covey up --no-start does not stop a running app without a confirmation', async () => {
  const settings = { hasSettings: true, source: { upload: 'a'.repeat(40) } };
  const cluster = { app: { name: 'shop' }, settings, plan: planWith('app-stops') };
  const { stderr, requests } = await run(['up', await createProject(FILES), '--no-start'], cluster);
  expect(stderr).toContain('This deploy stops shop.');
  expect(requests).toMatchObject([{ planOnly: true }]);
});

test("covey up reports once that an image's volume is replicated", async () => {
  const path = 'web:/var/www/html';
  const paths = [{ path, mounts: [path], protection: 'replicated', volume: 'shop_html' }];
  const finalPlan = { ...PLAN, summary: { ...PLAN.summary, paths } };
  const args = ['up', await createProject(FILES), '--yes'];
  const first = await run(args, { finalPlan });
  expect(first.stdout).toContain(`${path} is stored in a volume that is replicated to node3.`);
  const settings = { hasSettings: true, source: { upload: 'a'.repeat(40) }, volumes: ['shop_html'] };
  const later = await run(args, { finalPlan, app: { name: 'shop' }, settings });
  expect([later.stderr, later.stdout.includes(path)]).toEqual(['', false]);
});

test('covey up is refused with the upgrade path if the peer is too old, even without its version', async () => {
  const args = ['up', 'https://git.example.com/shop', '--branch', 'main', '--domain', 'a.test', '--yes'];
  const plan = { ...PLAN, summary: { ...PLAN.summary, suggestedDomains: ['a.test=web:80'] } };
  const refused = await run(args, { plan, nodes: { nodes: [{ name: 'node2' }] } });
  expect(refused).toMatchObject({
    stderr: expect.stringContaining('Upgrade to 0.5.0 first'),
    requests: [{ planOnly: true }],
  });
  expect(await run(args, { plan })).toMatchObject({ exitCode: 0, requests: [{}, { planOnly: false }] });
});

test('the flags that an error suggests work when they are pasted into a shell', async () => {
  const paths = ['~/notes', '/srv/my files', '/srv/$$price', '/sr*', `/srv/anna's "a"`];
  const volumes = paths.map((path, index) => `${path}:/mount${index}`);
  const dir = await createProject({
    'compose.yaml': JSON.stringify({ services: { web: { image: 'x', volumes } } }),
  });
  const { stderr } = await run(['up', dir]);
  const flags = stderr.match(/(?<=`)--data [^`]+/g) ?? [];
  expect(flags, stderr).toHaveLength(paths.length);
  const words = await execa('sh', ['-c', `printf '%s\\n' ${flags.join(' ')}`], { lines: true });
  const pasted = await covey(['check', dir, '--up', ...words.stdout], env);
  expect(pasted.exitCode, pasted.stderr).toBe(0);
});

test('a path whose `~` the shell has expanded selects the mount that is written with `~`', async () => {
  const [notes, absolute] = [join(userInfo().homedir, 'notes'), join(userInfo().homedir, 'absolute')];
  const dir = await createProject({
    'compose.yaml': `services: { web: { image: x, volumes: ["~/notes:/a", "${absolute}:/b"] } }`,
  });
  const { requests } = await run(['up', dir, '--host-path', `${notes}/`, '--data', absolute, '--yes']);
  expect(requests.at(-1)?.paths).toMatchObject([
    { path: absolute, use: 'data' },
    { path: '~/notes', use: 'host' },
  ]);
});

const difference = (id: string) => ({ id, message: `About ${id}.`, fix: 'Fix it.' });
const ENTRANCES = [
  { kind: 'site', name: 'shop.example.com', service: 'web', port: 80, clients: 'anyone' },
  { kind: 'port', name: '8080', service: 'web', port: 80, clients: 'nobody', reach: 'site' },
];
const TYPICAL_PLAN: Plan = {
  ...PLAN,
  summary: {
    ...PLAN.summary,
    services: [{ name: 'web', image: 'shop:1' }],
    ports: [{ service: 'web', published: '8080', target: '80', protocol: 'tcp', reach: 'site' }],
    paths: [{ path: '/srv/a', mounts: ['web:/a'], protection: 'host', unprotected: true }],
    differences: ['shared-network', 'proxied-requests', 'log-rotation'].map(difference),
    failover: {
      automatic: true,
      rebuild: true,
      afterMs: 30_000,
      intervalMs: 30_000,
      maxAgeMs: 600_000,
      unreplicated: ['/srv/a'],
    },
  },
  entrances: { after: ENTRANCES, changes: ENTRANCES.map((after) => ({ after })) },
};

test('the first summary abridges what most apps have in common, and keeps the risks', async () => {
  const { stdout } = await run(['up', await createProject(FILES), '--yes'], { plan: TYPICAL_PLAN });
  expect(stdout.split('\n\n')[1]).toBe(`app: shop
services:
  web  shop:1
entrances:
  shop.example.com  site  web:80  anyone
  8080              port  web:80  closed (a domain replaces it)
data:
  /srv/a  web:/a  NOT PROTECTED, stays on the node
differences from docker compose:
  About shared-network. Fix it.
  As in most apps: proxied requests, rotated logs. \`--plan\` has the details.
nodes: node2 (master), node3 (replica)
failover: automatic, loses the writes since the last replication (every 30 s)
  After a failover, the app runs WITHOUT the data in /srv/a.
  The app pauses while its master is cut off. To opt out, run \`covey failover off shop\`.`);
});

test.each(['--plan', '--verbose'])('the summary is complete with %s', async (flag) => {
  const { stdout } = await run(['up', await createProject(FILES), '--yes', flag], { plan: TYPICAL_PLAN });
  expect(stdout).toMatch(/a domain replaces it.*About log-rotation.*The replica starts the app/s);
  expect(stdout).not.toContain('Entrances:');
});

test('on a terminal, the summary breaks its lines between words', async () => {
  const command = [process.execPath, cliPath, 'check', await createProject(FILES), '--up'].map(shellQuote);
  const { stdout } = await execa('script', ['-qec', `stty cols 60; ${command.join(' ')}`, '/dev/null'], {
    env,
    extendEnv: false,
    stdin: 'ignore',
  });
  expect(stdout).toContain('differences from docker compose');
  expect(stdout.split('\r\n').filter((line) => line.length > 60)).toEqual([]);
});

const WITH_OVERRIDE = {
  'compose.yaml': 'include: [parts/db.yaml]\nservices: { web: { image: shop, ports: ["8080:80"] } }\n',
  'compose.override.yaml': 'services: { web: { ports: !reset [] } }\n',
  'parts/db.yaml': 'services: { db: { extends: { file: base.yaml, service: base } } }\n',
  'parts/base.yaml': 'services: { base: { image: db } }\n',
  'parts/notes.txt': '',
};

test('uploads the files that define the project, even if git ignores them', async () => {
  const dir = await createProject({ ...WITH_OVERRIDE, '.gitignore': 'compose.override.yaml\nparts\n' });
  const { stdout, stderr } = await run(['up', dir, '--yes']);
  expect(stdout, stderr).toMatch(/\(5 files, \d+ B\)/);
});

test.each(['compose.override.yaml', 'parts'])('refuses an upload if .coveyignore has %s', async (path) => {
  const dir = await createProject({ ...WITH_OVERRIDE, '.coveyignore': `${path}\n` });
  const { stderr, pushes } = await run(['up', dir, '--yes']);
  expect([stderr, pushes]).toEqual([expect.stringContaining(`.coveyignore leaves out ${path}`), 0]);
});
