// Upgrades of a template that change the settings of its database. The tests run in order, on one app.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { copyImageToMachines } from '../../lab/lab.ts';
import { run } from '../../lab/run.ts';
import { publishCatalog, useOnlyCatalog } from '../e2e/catalogs.ts';
import { createLaptop, type Laptop, removeApp } from '../e2e/up/laptop.ts';
import { postgresImage } from '../support/database-host.ts';
import { coolifyTemplate } from '../support/templates.ts';

const APP = 'archive';
/** These tags name no version, like `latest`. */
const FLOATING = { 17: 'postgres:covey-lab-older', 18: 'postgres:covey-lab-newer' };
const cleanup = new AsyncDisposableStack();
let laptop: Laptop;

const archiveTemplate = (image: string, database: string) =>
  coolifyTemplate(
    APP,
    `services:
  db:
    image: ${image}
    environment:
      - POSTGRES_PASSWORD=$SERVICE_PASSWORD_DB
      - POSTGRES_DB=\${DATABASE:-${database}}
    volumes: ["db:/var/lib/postgresql/data"]
    healthcheck:
      test: [CMD, pg_isready, -h, 127.0.0.1]
      interval: 1s
      retries: 15
`,
  );

const up = (...flags: string[]) => laptop.attempt('', ['up', `catalog:${APP}`, '--yes', ...flags]);
const sql = (script: string) =>
  laptop.covey('', 'exec', APP, 'db', '--', 'psql', '-qAt', '-U', 'postgres', '-c', script, 'first-name');
const versionAndRows = () =>
  sql("SELECT current_setting('server_version_num')::int / 10000, count(*) FROM mail");

beforeAll(async () => {
  for (const major of [17, 18] as const) {
    await run(['docker', 'tag', await postgresImage(major), FLOATING[major]]);
    cleanup.defer(async () => void (await run(['docker', 'rmi', FLOATING[major]])));
    await copyImageToMachines(FLOATING[major]);
  }
  const image = await postgresImage(17);
  await copyImageToMachines(image);
  await removeApp(APP);
  cleanup.defer(() => removeApp(APP));
  cleanup.use(await useOnlyCatalog(archiveTemplate(image, 'first-name')));
  laptop = cleanup.adopt(await createLaptop(), ({ remove }) => remove());
  await laptop.covey('', 'up', `catalog:${APP}`, '--yes');
  await sql('CREATE TABLE mail AS SELECT generate_series(1, 3)');
});
afterAll(() => cleanup.disposeAsync());

it("names the flag that keeps a database's name, before the rehearsal runs", async () => {
  await publishCatalog(archiveTemplate(FLOATING[17], 'second-name'));
  const rehearsed = await laptop.attempt('', ['up', `catalog:${APP}`]);
  expect(rehearsed.all).toMatch(
    /changes POSTGRES_DB of service db.*--env\s+DATABASE=first-name.*The release works/s,
  );
  const { exitCode, all } = await up('--env', 'DATABASE=first-name');
  expect(exitCode, all).toBe(0);
  expect(all).not.toContain('This release');
  expect(await versionAndRows()).toBe('17|3');
});

it('converts the data if a tag without a version has PostgreSQL 18', async () => {
  await publishCatalog(archiveTemplate(FLOATING[18], 'second-name'));
  const { exitCode, all } = await up();
  expect(exitCode, all).toBe(0);
  expect(await versionAndRows()).toBe('18|3');
});
