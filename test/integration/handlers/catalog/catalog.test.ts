// The CLI and the peer's handlers, with real catalogs on a git server on loopback.
import { once } from 'node:events';
import { mkdtemp, readdir, readFile, rm, stat, symlink } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import { CLUSTER_SETTINGS_KEY } from '../../../../src/app/keys.ts';
import { createShallowCopies } from '../../../../src/git/shallow-copies.ts';
import { createCatalogs } from '../../../../src/handlers/catalog/catalogs.ts';
import {
  createChangedTemplateFinder,
  describeTemplateChange,
} from '../../../../src/handlers/catalog/changes.ts';
import { catalogHandlers } from '../../../../src/handlers/catalog/handlers.ts';
import { validateSetting } from '../../../../src/handlers/config/values/validate.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { commitOfTemplateFiles } from '../../../../src/workflows/template-install.ts';
import { dockerTools } from '../../../support/docker-tools.ts';
import {
  type CatalogFiles,
  coolifyTemplate,
  dokployTemplate,
  MIT_LICENSE,
  readerTemplate,
  SOCKET_COMPOSE,
  writeCatalog,
} from '../../../support/templates.ts';
import { covey, coveyOnTerminal, peerArgs, startFakePeer, useCertificates } from '../../cli/run-cli.ts';
import { serveGit } from '../../git/git-web.ts';

useCertificates();

const PLAIN = 'services: { web: { image: web } }';
/** Nothing listens on this port. */
const UNREACHABLE = 'http://127.0.0.1:1/catalog.git';
const { signal } = new AbortController();
let root: string;
let server: Awaited<ReturnType<typeof serveGit>>;
let settings: Record<string, string>;
let state: string;

const git = async (name: string, ...args: string[]) =>
  (
    await runCommand('git', ['-c', 'user.name=a', '-c', 'user.email=a@b.lab', ...args], {
      cwd: join(root, name),
    })
  ).stdout.trim();

async function commit(name: string, files: CatalogFiles): Promise<string> {
  await writeCatalog(join(root, name), files);
  await git(name, 'init', '--quiet');
  await git(name, 'add', '--all');
  await git(name, 'commit', '--quiet', '--message', 'Change');
  return git(name, 'rev-parse', 'HEAD');
}

const urlOf = (name: string) => `${server.url}/${name}/.git`;

/** Returns what a peer has after its start. The default catalogs are off, so that they are never fetched. */
function startCatalogs() {
  const stored = () => {
    const values = Object.entries({ coolify: 'off', dokploy: 'off', ...settings });
    return Object.fromEntries(
      values.map(([name, value]) => [`catalog.${name}`, { value, changed: 1, by: 'alice' }]),
    );
  };
  const keysRead: string[] = [];
  const kv = {
    async get(key: string) {
      keysRead.push(key);
      return key === CLUSTER_SETTINGS_KEY ? { key, value: JSON.stringify(stored()) } : undefined;
    },
  };
  const catalogs = createCatalogs({ kv, copies: createShallowCopies(state, {}), signal });
  return { catalogs, keysRead, handlers: catalogHandlers({ kv, catalogs }) };
}

const asOperator = { signal, caller: { name: 'alice' } };
const startPeer = async () =>
  peerArgs(
    await startFakePeer({
      ...startCatalogs().handlers,
      Apps: async () => ({ apps: [] }),
      BaseDomain: async () => ({}),
    }),
  );

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-catalogs-'));
  server = await serveGit(root, { speaksV2: true });
  await writeCatalog(join(root, 'one'), { 'blueprints/linked/template.toml': '' });
  await symlink('/etc/passwd', join(root, 'one/blueprints/linked/docker-compose.yml'));
  await commit('one', {
    LICENSE: MIT_LICENSE,
    ...readerTemplate(),
    ...dokployTemplate('album', { compose: PLAIN }),
    ...dokployTemplate('admin', { compose: SOCKET_COMPOSE }),
    ...dokployTemplate('broken', { compose: PLAIN, toml: '[' }),
    ...dokployTemplate('huge', { compose: PLAIN, toml: '#'.repeat(2_000_000) }),
  });
  await commit('two', {
    ...coolifyTemplate('album', 'services: { web: { image: "web:2" } }'),
    ...coolifyTemplate('mailer', 'services: { web: { image: web, environment: ["KEY=$' + '{KEY:?}"] } }'),
  });
});
afterAll(async () => {
  server.close();
  await rm(root, { recursive: true });
});
beforeEach(async () => {
  settings = { one: urlOf('one'), two: urlOf('two') };
  state = await mkdtemp(join(root, 'state-'));
});

it('fetches nothing before the first call, and removes the copy of a catalog that is turned off', async () => {
  const { catalogs } = startCatalogs();
  expect(
    await createChangedTemplateFinder(catalogs)([{ name: 'shop', record: {} }], { signal, withinMs: 1 }),
  ).toEqual([]);
  expect(await readdir(state)).toEqual([]);
  await catalogs.load({}, signal);
  settings.two = 'off';
  expect((await catalogs.load({}, signal)).map(({ name }) => name)).toEqual(['one']);
  expect(await readdir(state)).toHaveLength(1);
});

it('lists the good templates with their sources and licenses, and explains each bad one', async () => {
  const peer = await startPeer();
  const { stdout, exitCode } = await covey(['catalog', 'search', ...peer]);
  expect(stdout).toMatch(/^one\/admin +MIT +yes +The admin app\.$/m);
  expect(stdout).toMatch(/^two\/album +none +- /m);
  expect(stdout).toContain(
    `one: ${urlOf('one')} at commit ${(await git('one', 'rev-parse', 'HEAD')).slice(0, 10)}`,
  );
  expect(stdout).toMatch(
    /one\/broken: template.toml is not valid.*one\/huge: The template exceeds.*one\/linked: "docker-compose.yml" is a link/s,
  );
  expect(exitCode).toBe(0);
  const { entries } = JSON.parse((await covey(['catalog', 'search', 'photos', '--json', ...peer])).stdout);
  expect(entries.map(({ name }) => name)).toEqual(['album', 'mailer']);
});

it('exports a project that passes `covey check` with only a domain', async () => {
  const [peer, directory] = [await startPeer(), join(state, '..', 'exported')];
  expect(await covey(['catalog', 'export', 'reader', directory, ...peer])).toMatchObject({ exitCode: 0 });
  expect(await readFile(join(directory, '.env'), 'utf8')).toMatch(/^db_password=[a-z\d]{24}$/m);
  expect((await stat(join(directory, '.env'))).mode & 0o777).toBe(0o600);
  const env = { DOCKER_CONFIG: (await dockerTools()).dockerConfig };
  const checked = JSON.parse(
    (await covey(['check', directory, '--domain', 'feeds.lab', '--json'], env)).stdout,
  );
  expect(checked).toMatchObject({ problems: [], unprotected: [] });
  expect(checked.summary).toMatchObject({
    sites: [{ url: 'https://feeds.lab', service: 'web', port: 8080 }],
    ports: [{ reach: 'closed' }, { reach: expect.stringMatching(/closed|site/) }],
  });
  expect((await covey(['check', directory, '--up'], env)).stdout).toContain('the app has no domain');
  expect((await covey(['catalog', 'export', 'reader', directory, ...peer])).stderr).toContain('is not empty');
});

it.each([
  ['album', /Several catalogs have a template album.*one\/album \(web:latest\) or two\/album \(web:2\)/s],
  ['albu', /No catalog has a template albu.*Similar templates: one\/album/s],
  ['three/album', /no catalog three/],
  ['../album', /not a valid template name/],
  ['broken', /Cannot use the template one\/broken\. template\.toml is not valid/],
  ['admin', /needs access to the node\. Service web uses the Docker socket.*--allow-host-access/s],
  ['reader', /needs a domain for reader/],
  ['mailer', /needs a value for KEY.*--env NAME=VALUE/s],
])('`covey up catalog:%s --yes` fails before it uploads anything', async (name, error) => {
  const { exitCode, stderr } = await covey(['up', `catalog:${name}`, '--yes', ...(await startPeer())]);
  expect(stderr).toMatch(error);
  expect(exitCode).not.toBe(0);
});

describe('the upgrade of a changed template', () => {
  const WARNING =
    /warning: `(--[a-z-]+)` skips the rehearsal.*fix: .*`covey .*up catalog:one\/album --name photos`/s;

  /** Returns the output of `covey up` for an app from the template. The peer rejects the upload. */
  async function upgrade(flags: string[], isChanged = true): Promise<string> {
    const { handlers } = startCatalogs();
    const peer = await startFakePeer({
      Apps: async () => ({ apps: [{ name: 'photos' }] }),
      Settings: async () => ({ hasSettings: true }),
      Template: async (request, call) => ({
        ...(await handlers.Template({ ...request, app: '' }, call)),
        change: { isChanged },
      }),
    });
    const { stdout } = await covey([
      'up',
      'catalog:one/album',
      '--name',
      'photos',
      ...flags,
      ...peerArgs(peer),
    ]);
    expect(stdout).toMatch(/The template has (not )?changed/);
    return stdout;
  }

  it.each(['--update', '--no-start'])('warns that %s skips the rehearsal', async (flag) => {
    expect(WARNING.exec(await upgrade([flag]))?.[1]).toBe(flag);
  });

  it('has no warning if it is rehearsed, or if nothing has changed', async () => {
    expect((await upgrade([])) + (await upgrade(['--update'], false))).not.toContain('skips the rehearsal');
  });
});

it('asks on a terminal which catalog is meant, and whether to allow access to the node', async () => {
  const peer = await startPeer();
  const exported = await coveyOnTerminal(['catalog', 'export', 'album', join(root, 'chosen'), ...peer], {
    input: '2\n',
  });
  expect(exported.stdout).toMatch(
    /1 +one\/album \(web:latest, MIT\).*2 +two\/album \(web:2, none\).*template:\s+two\/album/s,
  );
  const declined = await coveyOnTerminal(['up', 'catalog:admin', ...peer], { input: '\n' });
  expect(declined.stdout).toMatch(/ACCESS TO THE NODE.*Allow it\? \[y\/N\].*Nothing was deployed/s);
});

describe('an unreachable catalog', () => {
  it('does not hide the others, and blocks a name that it might have', async () => {
    settings.three = UNREACHABLE;
    const peer = await startPeer();
    const { stdout, exitCode } = await covey(['catalog', 'search', 'reader', ...peer]);
    expect([stdout, exitCode]).toEqual([expect.stringMatching(/one\/reader.*three: Cannot read http/s), 1]);
    const { stderr } = await covey(['up', 'catalog:reader', '--yes', ...peer]);
    expect(stderr).toMatch(/catalog three is not available.*catalog\.three=off.*specify one\/reader/s);
  });

  it('is read from its earlier copy, also after a restart', async () => {
    const first = await commit('gone', readerTemplate());
    settings = { gone: urlOf('gone') };
    await startCatalogs().catalogs.load({}, signal);
    await rm(join(root, 'gone'), { recursive: true });
    const { source, files } = await startCatalogs().handlers.Template(
      { name: 'reader', app: '' },
      asOperator,
    );
    expect([source, files]).toMatchObject([
      { commit: first, error: expect.stringContaining('Cannot read') },
      { length: 1 },
    ]);
  });
});

it('reads a directory of ordinary projects at a pinned commit', async () => {
  const pinned = await commit('plain', {
    LICENSE: MIT_LICENSE,
    'apps/shop/compose.yaml': PLAIN,
    'apps/notes.txt': '',
  });
  await commit('plain', { 'apps/later/compose.yaml': PLAIN });
  settings = { plain: `${urlOf('plain')}#${pinned}:apps` };
  const { entries } = await startCatalogs().handlers.Catalog({}, asOperator);
  expect(entries).toMatchObject([{ catalog: 'plain', name: 'shop', license: 'MIT', error: '' }]);
});

it('shows a tenant only the templates that they could deploy', async () => {
  const { handlers } = startCatalogs();
  const asTenant = (limits: object) => ({
    signal,
    caller: { tenant: { name: 'agency', limits: limitsSchema.parse(limits) } },
  });
  const namesFor = async (limits: object) =>
    (await handlers.Catalog({}, asTenant(limits))).entries.map(({ name }) => name);
  const uploads = { repositories: ['covey:*'] };
  expect(await namesFor({})).toEqual([]);
  expect(await namesFor(uploads)).toEqual(['album', 'album', 'mailer']);
  expect(await namesFor({ ...uploads, domains: ['*.agency.lab'] })).toContain('reader');
  await expect(handlers.Template({ name: 'admin', app: '' }, asTenant(uploads))).rejects.toThrow(
    /that your limits allow/,
  );
  const logos = await Array.fromAsync(
    handlers.TemplateLogos({ names: ['one/admin', 'one/album'] }, asTenant(uploads)),
  );
  expect(logos).toEqual([{ name: 'one/album', url: expect.stringMatching(/^data:image\/svg/) }]);
});

it('reports a changed template with its difference, even on a node that never had the old commit', async () => {
  const first = await commit('moving', readerTemplate());
  settings = { moving: urlOf('moving') };
  const { files } = await startCatalogs().handlers.Template({ name: 'reader', app: '' }, asOperator);
  const template = { catalog: 'moving', name: 'reader', commit: first };
  const upload = commitOfTemplateFiles(files).commit;
  const apps = [
    { name: 'feeds', record: { settings: { source: { kind: 'upload', commit: upload, template } } } },
  ];
  state = await mkdtemp(join(root, 'state-'));
  await commit('moving', dokployTemplate('other', { compose: PLAIN }));
  const { catalogs } = startCatalogs();
  const findChanged = () => createChangedTemplateFinder(catalogs)(apps, { signal, withinMs: 60_000 });
  expect(await findChanged()).toEqual([]);

  const next = readerTemplate(30);
  const compose = 'blueprints/reader/docker-compose.yml';
  await commit('moving', { ...next, [compose]: next[compose].replace('ports: [8080]', 'privileged: true') });
  expect(await findChanged()).toEqual([{ app: 'feeds', template: 'moving/reader' }]);
  const [catalog] = await catalogs.load({}, signal);
  const current = await catalogs.convert(catalog, { name: 'reader', commit: catalog.commit }, signal);
  const changeSince = (commit: string) =>
    describeTemplateChange(
      catalogs,
      { catalog, current, installed: { ...template, commit, upload } },
      signal,
    );
  expect(await changeSince(first)).toEqual({
    isChanged: true,
    patch: expect.stringMatching(/^- +POLLING_FREQUENCY: .*60}\n\+ +POLLING_FREQUENCY: .*30}$/m),
    problem: '',
    newHostAccess: [expect.stringContaining('privileged')],
  });
  expect(await changeSince('0'.repeat(40))).toMatchObject({
    problem: expect.stringContaining('Cannot read'),
    newHostAccess: { length: 1 },
  });
});

describe('the search for changed templates', () => {
  const installed = (name: string, catalog: string) => {
    const source = { kind: 'upload', commit: 'a'.repeat(40), template: { catalog, name: 'album' } };
    return { name, record: { settings: { source } } };
  };

  it('reads the settings once for all apps', async () => {
    const { catalogs, keysRead } = startCatalogs();
    const apps = [
      installed('a', 'one'),
      installed('b', 'one'),
      installed('c', 'two'),
      installed('d', 'gone'),
    ];
    expect(await createChangedTemplateFinder(catalogs)(apps, { signal, withinMs: 60_000 })).toEqual([
      { app: 'a', template: 'one/album' },
      { app: 'b', template: 'one/album' },
      { app: 'c', template: 'two/album' },
      { app: 'd', template: 'gone/album', error: 'The cluster has no catalog gone.' },
    ]);
    expect(keysRead).toEqual([CLUSTER_SETTINGS_KEY]);
  });

  it('reports the apps of the other catalogs if one catalog hangs', async () => {
    const hanging = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => hanging.close().closeAllConnections());
    await once(hanging, 'listening');
    settings.slow = `http://127.0.0.1:${Object(hanging.address()).port}/catalog.git`;
    const { catalogs } = startCatalogs();
    await catalogs.load({ only: ['two'] }, signal);
    const apps = [installed('a', 'slow'), installed('b', 'two')];
    expect(await createChangedTemplateFinder(catalogs)(apps, { signal, withinMs: 3_000 })).toEqual([
      { app: 'a', template: 'slow/album', error: expect.any(String) },
      { app: 'b', template: 'two/album' },
    ]);
  });
});

it.each([
  'https://anna:sesame@git.lab/a.git',
  '/srv/catalog',
  'ext::sh',
  'https://git.lab/a#-x',
  'https://git.lab/a#:../b',
])('rejects %s as the setting of a catalog', async (value) => {
  await expect(validateSetting('catalog.own', value, signal)).rejects.toMatchObject({ code: 'invalid' });
});
