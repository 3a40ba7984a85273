// An operator opens earlier states of Miniflux and of its PostgreSQL, which is another app. The tests run in order.
import { readFile } from 'node:fs/promises';
import { dump, load } from 'js-yaml';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { must, NODES, record, requestVia, rootCertificate, runOn } from '../../e2e/support.ts';
import { createUserToken, openWebUi } from '../../e2e/web-ui.ts';
import { useDeployment } from '../../real-apps/deployment.ts';
import { MINIFLUX_HOST } from '../../real-apps/miniflux/client.ts';
import { launchChromium } from '../../support/chromium.ts';
import { useProject } from '../up/use-project.ts';

const STORE = '/var/lib/buttervolume/moment-backups';
const WAIT = { timeout: 90_000, interval: 1_000 };

const pg = useProject('pg');
const reader = useDeployment('miniflux', 'reader');
let beforeMistake: string;

const covey = (...args: string[]) => must('node1', 'covey', ...args);
const inDatabase = async (app: string, ...command: string[]) =>
  (await covey('exec', app, 'db', '--', ...command)).trim();
const sql = (app: string, query: string) => inDatabase(app, 'psql', '-U', 'reader', '-Atc', query);
const marksIn = (app: string) => sql(app, "SELECT string_agg(name, ' ' ORDER BY name) FROM marks");

async function copiesOf(original: string): Promise<string[]> {
  const { apps } = JSON.parse(await covey('app', 'list', '--json'));
  return apps.filter(({ trial }) => trial?.of === original).map(({ name }) => name);
}

async function removeCopies(...originals: string[]): Promise<void> {
  for (const original of originals)
    for (const name of await copiesOf(original)) await covey('app', 'destroy', name, '--yes', '--wait');
}

/** Opens a moment until the test ends, and returns the name of the copy and the command's output. */
async function open(app: string, ...flags: string[]) {
  onTestFinished(() => removeCopies(app));
  const output = await covey('app', 'open', app, ...flags);
  const [copy = ''] = await copiesOf(app);
  return { copy, output };
}

async function expectNoRemains(): Promise<void> {
  const list =
    'docker ps --all; cd /var/lib/buttervolume; ls volumes snapshots; consul kv get -keys -separator= covey/secret';
  for (const node of NODES)
    expect((await runOn(node, ['sh', '-c', list])).stdout).not.toMatch(/at-?\d{8}-?\d{6}/);
}

beforeAll(async () => {
  const { services } = load(await reader.readProjectFile('compose.yaml'));
  const { depends_on: _, ...miniflux } = services.miniflux;
  miniflux.environment.DATABASE_URL = miniflux.environment.DATABASE_URL.replace('@db/', '@db.pg.internal/');
  await reader.laptop.write('reader', { 'compose.yaml': dump({ services: { miniflux } }) });
  const environment = { ...services.db.environment, EDITION: `\${EDITION}` };
  const db = {
    ...services.db,
    environment,
    volumes: [...services.db.volumes, 'dumps:/dumps', './code.txt:/code.txt:ro'],
  };
  const volumes = { [services.db.volumes[0].split(':')[0]]: {}, dumps: {} };
  const env = `${await reader.readProjectFile('.env')}EDITION=first\n`;
  await pg.write({ 'compose.yaml': dump({ services: { db }, volumes }), '.env': env, 'code.txt': 'first' });
  await pg.covey('up', '--master', 'node1', '--replica', 'node2', '--yes');
  await reader.covey(
    'up',
    '--domain',
    MINIFLUX_HOST,
    '--master',
    'node3',
    '--replica',
    'node2',
    '--no-start',
    '--yes',
  );
  await reader.covey('app', 'link', 'reader', 'pg', '5432');
  await reader.covey('start', 'reader');
  await sql('pg', "CREATE TABLE marks (name text); INSERT INTO marks VALUES ('lost')");
  await inDatabase('pg', 'sh', '-c', 'echo first > /dumps/note');
  await pg.covey('snapshot', 'create', 'pg', '--name', 'before-mistake', '--wait');
  beforeMistake = new Date().toISOString();

  await must('node2', 'mkdir', '-p', STORE);
  const setStore = ['covey', 'backup', 'store', STORE, '--between', '01:00-01:01', '--zone', 'UTC'];
  const stored = await runOn('node2', setStore, { input: 'RESTIC_PASSWORD=correct horse battery' });
  expect(stored.exitCode, stored.stderr).toBe(0);
  await must('node2', 'covey', 'backup', 'create', 'pg', '--wait');

  await sql('pg', "DELETE FROM marks; INSERT INTO marks VALUES ('later')");
  await inDatabase('pg', 'sh', '-c', 'echo second > /dumps/note');
  await pg.write({ 'code.txt': 'second' });
  await pg.covey('up', '--env', 'EDITION=second', '--yes', '--wait');
}, 600_000);

afterAll(async () => {
  await must('node1', 'consul', 'kv', 'delete', 'covey/backup-store');
  await must('node2', 'rm', '-rf', STORE);
});

const stateOf = async (app: string) => [
  await marksIn(app),
  await inDatabase(app, 'sh', '-c', 'echo $(cat /dumps/note) $(cat /code.txt) $EDITION'),
];

it('starts the data, the code and the variables of a time, and leaves the app as it is', async () => {
  const before = await record('pg');
  const { copy, output } = await open('pg', '--at', beforeMistake);
  expect(output).toMatch(/shows pg as it was at/);
  expect(output).not.toContain('warning');
  expect(await stateOf(copy)).toEqual(['lost', 'first first first']);
  expect(await record(copy)).toMatchObject({ master: 'node2', slave: null, trial: { offline: true } });
  expect(await covey('logs', copy)).toContain('ready to accept connections');
  await inDatabase(copy, 'sh', '-c', 'pg_dump -U reader -t marks > /dumps/marks.sql');
  await pg.covey('cp', `${copy}:/dumps/marks.sql`, 'marks.sql');
  expect(await readFile(pg.pathOf('marks.sql'), 'utf8')).toContain('lost');
  await sql(copy, 'DELETE FROM marks');
  expect(await stateOf('pg')).toEqual(['later', 'second second second']);
  expect(await record('pg')).toEqual(before);
  expect((await pg.attempt('app', 'open', 'pg', '--at', beforeMistake)).all).toContain('already shows pg');
  expect((await pg.attempt('env', 'set', copy, 'EDITION=third')).all).toContain('is an opened moment');
});

it('gives the site of a linked app its database of the same time, behind a password', async () => {
  const { copy, output } = await open('reader', '--at', beforeMistake, '--password');
  expect(await marksIn((await copiesOf('pg'))[0] ?? '')).toBe('lost');
  const [, host = ''] = /^https:\/\/(at-\S+)$/m.exec(output) ?? [];
  const [, user, password] = /User name: (\S+)\s+Password: +(\S+)/.exec(output) ?? [];
  const site = { host, path: '/', ca: await rootCertificate('node1') };
  const headers = { Authorization: `Basic ${btoa(`${user}:${password}`)}` };
  await expect
    .poll(async () => (await requestVia('node1', { ...site, headers })).body, WAIT)
    .toContain('Sign In - Miniflux');
  expect((await requestVia('node1', site)).body).not.toContain('Miniflux');
  expect((await pg.attempt('domain', 'unprotect', copy)).all).toContain('cannot become public');
  await removeCopies('reader');
  await expect.poll(() => copiesOf('pg'), WAIT).toEqual([]);
});

it('opens a named snapshot after a move and a rename, and removes the copy when its time ends', async () => {
  await pg.covey('move', 'pg', '--to', 'node2', '--replica', 'node1', '--wait');
  await pg.covey('app', 'rename', 'pg', 'pg2', '--yes', '--wait');
  try {
    expect(await covey('snapshot', 'list', 'pg2')).toContain('manual: before-mistake');
    const { copy } = await open('pg2', '--snapshot', 'before-mistake', '--for', '20s');
    expect(await stateOf(copy)).toEqual(['lost', 'first first first']);
    await expect.poll(() => copiesOf('pg2'), WAIT).toEqual([]);
  } finally {
    await covey('app', 'rename', 'pg2', 'pg', '--yes', '--wait');
  }
  await expectNoRemains();
});

it('opens a snapshot with a button in the web UI', async () => {
  onTestFinished(async () => void (await covey('user', 'remove', 'historian')));
  onTestFinished(() => removeCopies('pg'));
  const token = await createUserToken('historian', '--role', 'operator');
  await using browser = await launchChromium();
  const ui = await openWebUi(browser, `https://${await lab.address('node1')}:7700`);
  ui.page.setDefaultTimeout(30_000);
  await ui.signIn(token);
  await ui.open('app/pg/data');
  await ui.page.locator('::-p-xpath(//tr[contains(., "before-mistake")]//button[.="Open"])').click();
  await ui.submit('Open a copy');
  await expect.poll(() => copiesOf('pg'), WAIT).toHaveLength(1);
  expect(await marksIn((await copiesOf('pg'))[0] ?? '')).toBe('lost');
  expect(ui.errors).toEqual([]);
});

it('restores a snapshot by its name, and deletes it only by that name', async () => {
  expect((await pg.attempt('snapshot', 'create', 'pg', '--name', 'before-mistake', '--wait')).all).toContain(
    'already has',
  );
  await pg.covey('snapshot', 'remove', 'pg', '--all', '--yes', '--wait');
  expect(await pg.covey('volume', 'files', 'pg', 'dumps/note', '--snapshot', 'before-mistake')).toContain(
    'first',
  );
  await pg.covey('snapshot', 'restore', 'pg', '--snapshot', 'before-mistake', '--yes', '--wait');
  expect(await stateOf('pg')).toEqual(['lost', 'first second second']);
  await pg.covey('snapshot', 'remove', 'pg', 'before-mistake', '--yes', '--wait');
  expect(await covey('snapshot', 'list', 'pg')).not.toContain('before-mistake');
});

it.each(['an existing app', 'a destroyed app'])(
  'opens the backup of %s, and leaves nothing behind',
  async (kind) => {
    const isDestroyed = kind === 'a destroyed app';
    if (isDestroyed) {
      await covey('app', 'destroy', 'reader', '--yes', '--wait');
      await covey('app', 'destroy', 'pg', '--yes', '--wait');
    }
    onTestFinished(() => removeCopies('pg'));
    await must('node2', 'covey', 'app', 'open', 'pg', ...(isDestroyed ? [] : ['--from-backup']));
    expect(await stateOf((await copiesOf('pg'))[0] ?? '')).toEqual(['lost', 'first first first']);
    await removeCopies('pg');
    await expectNoRemains();
  },
);
