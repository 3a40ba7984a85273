// Miniflux cannot start without its PostgreSQL, which is another app. The tests run in order.
import { parseEnv } from 'node:util';
import { dump, load } from 'js-yaml';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { must, NODES, runOn } from '../../e2e/support.ts';
import { useDeployment } from '../../real-apps/deployment.ts';
import { MINIFLUX_HOST } from '../../real-apps/miniflux/client.ts';
import { useProject } from '../up/use-project.ts';

const pg = useProject('pg');
const reader = useDeployment('miniflux', 'reader');
let compose: { services: { miniflux: { environment: Record<string, string> } } };

const sql = async (query: string, app = 'pg') =>
  (await must('node1', 'covey', 'exec', app, 'db', '--', 'psql', '-U', 'reader', '-Atc', query)).trim();

async function copiesOf(...originals: string[]): Promise<string[]> {
  const { apps } = JSON.parse(await must('node1', 'covey', 'app', 'list', '--json'));
  return originals.flatMap((of) => apps.filter(({ trial }) => trial?.of === of).map(({ name }) => name));
}

/** Writes a release with a migration that adds a row, and fails unless it finds the row `needed`. */
async function writeRelease(needed: string, added: string): Promise<void> {
  const { miniflux } = compose.services;
  const query = `SELECT 1 / count(*) FROM marks WHERE name = '${needed}'; INSERT INTO marks VALUES ('${added}')`;
  const migrate = {
    image: 'postgres:17-covey-lab',
    command: ['psql', miniflux.environment.DATABASE_URL, '-c', query],
  };
  const services = {
    migrate,
    miniflux: { ...miniflux, depends_on: { migrate: { condition: 'service_completed_successfully' } } },
  };
  await reader.laptop.write('reader', { 'compose.yaml': dump({ services }) });
}

async function expectNoRemains(): Promise<void> {
  const list = 'docker ps --all; docker network ls; ls /var/lib/buttervolume/backups/link-targets';
  for (const node of NODES)
    expect((await runOn(node, ['sh', '-c', list])).stdout).not.toMatch(
      /covey-proof|covey-relay-|^[\da-f-]{36}$/m,
    );
}

beforeAll(async () => {
  const { services, volumes } = load(await reader.readProjectFile('compose.yaml'));
  const { depends_on: _, ...miniflux } = services.miniflux;
  miniflux.environment.DATABASE_URL = miniflux.environment.DATABASE_URL.replace('@db/', '@db.pg.internal/');
  compose = { services: { miniflux } };
  await reader.laptop.write('reader', { 'compose.yaml': dump(compose) });
  const database = dump({ services: { db: services.db }, volumes });
  await pg.write({ 'compose.yaml': database, '.env': await reader.readProjectFile('.env') });
  await pg.covey('up', '--master', 'node1', '--replica', 'node3', '--yes');
  await sql("CREATE TABLE marks (name text); INSERT INTO marks VALUES ('live')");
  const placement = ['--master', 'node3', '--replica', 'node2'];
  await reader.covey('up', '--domain', MINIFLUX_HOST, ...placement, '--no-start', '--yes');
  await reader.covey('app', 'link', 'reader', 'pg', '5432');
  await reader.covey('start', 'reader');
}, 600_000);

it('rehearses on a copy of the current database, on a node that has none of its data', async () => {
  await writeRelease('live', 'rehearsed');
  expect(await reader.covey('up', '--rehearse')).toMatch(/with\s+a\s+copy\s+of\s+pg/);
  expect(await sql('SELECT name FROM marks')).toBe('live');
  await expectNoRemains();
});

it('blames a release whose migration fails on that copy, and leaves the database unchanged', async () => {
  const before = await sql('SELECT name FROM marks');
  await writeRelease('missing', 'never');
  const { stderr } = await reader.laptop.attempt('reader', ['up', '--rehearse']);
  expect(stderr).toContain('failed the rehearsal');
  expect(stderr).toContain('division by zero');
  expect(await sql('SELECT name FROM marks')).toBe(before);
  await expectNoRemains();
});

it('gives a preview its own copy of the database, and removes the two together', async () => {
  await writeRelease('live', 'previewed');
  const variables = Object.entries(parseEnv(await reader.readProjectFile('.env')));
  await reader.covey(
    'env',
    'set',
    'reader',
    ...variables.map(([name, value]) => `COVEY_PREVIEW_${name}=${value}`),
  );
  await reader.covey('app', 'preview', 'reader', '.');
  const [preview, copy] = await copiesOf('reader', 'pg');
  expect(await sql('SELECT name FROM marks', copy)).toBe('live\npreviewed');
  expect(await sql('SELECT name FROM marks')).toBe('live');
  await must('node1', 'covey', 'app', 'destroy', preview, '--yes');
  await expect.poll(() => copiesOf('reader', 'pg'), { timeout: 60_000 }).toEqual([]);
});

it('tests a failover with the replica of the database', async () => {
  await writeRelease('live', 'deployed');
  await reader.covey('up', '--yes');
  await pg.covey('move', 'pg', '--to', 'node3', '--replica', 'node2', '--wait');
  const before = await sql('SELECT name FROM marks');
  expect(await reader.covey('failover', 'test', 'reader')).toMatch(/with\s+a\s+copy\s+of\s+pg/);
  expect(await sql('SELECT name FROM marks')).toBe(before);
});

it('verifies and copies a backup on the master of the database', async () => {
  const store = '/var/lib/buttervolume/link-backups';
  onTestFinished(async () => {
    await must('node1', 'consul', 'kv', 'delete', 'covey/backup-store');
    await must('node2', 'rm', '-rf', store);
  });
  await pg.covey('move', 'pg', '--to', 'node2', '--replica', 'node1', '--wait');
  await must('node2', 'mkdir', store);
  const setStore = ['covey', 'backup', 'store', store, '--between', '01:00-01:01', '--zone', 'UTC'];
  const stored = await runOn('node2', setStore, { input: 'RESTIC_PASSWORD=correct horse battery' });
  expect(stored.exitCode, stored.stderr).toBe(0);
  await must('node2', 'covey', 'backup', 'create', 'reader', '--wait');
  const before = await sql('SELECT name FROM marks');
  const output = await must('node2', 'covey', 'backup', 'verify', 'reader');
  expect(output).toContain('Sign In - Miniflux');
  expect(output).not.toContain('warning');
  await must(
    'node2',
    'covey',
    'backup',
    'restore',
    'again',
    '--from',
    'reader',
    '--master',
    'node2',
    '--yes',
  );
  const [copy] = await copiesOf('pg');
  expect(await sql('SELECT name FROM marks', copy)).toBe(`${before}\ndeployed`);
  await must('node2', 'covey', 'app', 'destroy', 'again', '--yes');
  await expect.poll(() => copiesOf('pg'), { timeout: 60_000 }).toEqual([]);
  expect(await sql('SELECT name FROM marks')).toBe(before);
  await expectNoRemains();
});
