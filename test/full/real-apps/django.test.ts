// Rehearsed and failed migrations of a Django app with PostgreSQL, while clients read and write. The app
// has a one-shot migration service and a background worker. The tests run in order.
import { readFile, rm } from 'node:fs/promises';
import { describe, expect, it, onTestFinished } from 'vitest';
import { must, record } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { type Browser, browser } from '../../real-apps/browser.ts';
import { GATEWAY, PASSWORD } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, restartedServices, useDeployment } from '../../real-apps/deployment.ts';
import { DJANGO_HOST, djangoClient, readRows } from '../../real-apps/django/client.ts';

const APP = 'ledger';
const MIGRATION = 'notes/migrations/0002_change.py';
const ADD_COLUMN = 'ALTER TABLE notes_note ADD stars integer';
const ledger = useDeployment('django', APP);
const { covey, containers, expectNoFailedRequest } = ledger;
let site: Browser;

/** A held request waits for at least the restart of Django, which takes longer on this machine. */
const LONGEST_UNHELD_REQUEST_MS = 2_000;

const columns = () => covey('exec', APP, 'db', '--', 'psql', '-U', 'notes', '-c', 'TABLE notes_note LIMIT 0');

/** Changes a file of the project until the test has finished. */
async function editFile(path: string, change: (text: string) => string): Promise<void> {
  const file = ledger.laptop.pathOf(`${APP}/${path}`);
  const before = path === MIGRATION ? undefined : await readFile(file, 'utf8');
  await ledger.laptop.write(APP, { [path]: change(before ?? '') });
  onTestFinished(() => (before === undefined ? rm(file) : ledger.laptop.write(APP, { [path]: before })));
}

/** Returns a migration that commits each statement, so that PostgreSQL cannot undo a failed one. */
const migrationOf = (...statements: string[]) => `from django.db import migrations


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("notes", "0001_initial")]
    operations = [migrations.RunSQL(sql) for sql in ${JSON.stringify(statements)}]
`;

/** Runs a rehearsal under traffic, and asserts that the live app has noticed nothing. */
async function rehearse(title: string, ...flags: string[]) {
  const [before, { deploy_id: deployId } = {}] = [await containers(), await record(APP)];
  const running = ledger.laptop.attempt(APP, ['up', '--rehearse', ...flags]);
  const { longestWaitMs } = await expectNoFailedRequest(title, () => running);
  const { exitCode, all } = await running;
  expect.soft(longestWaitMs).toBeLessThan(LONGEST_UNHELD_REQUEST_MS);
  expect(restartedServices(before, await containers())).toEqual([]);
  expect((await record(APP))?.deploy_id).toBe(deployId);
  return { exitCode, all };
}

it('refuses to rehearse an app that does not exist yet, and then deploys it', async () => {
  const up = ['up', '--domain', DJANGO_HOST, ...FIRST_PLACEMENT];
  const refused = await ledger.laptop.attempt(APP, [...up, '--rehearse']);
  expect(refused.all).toContain('no data to rehearse on');
  expect(await record(APP)).toBeUndefined();

  await covey(...up);
  const createUser = ['createsuperuser', '--no-input', '--username', 'operator', '--email', 'a@example.com'];
  const password = `DJANGO_SUPERUSER_PASSWORD=${PASSWORD}`;
  await covey('exec', APP, 'web', '--', 'env', password, 'django-admin', ...createUser);
  await fetchPage(GATEWAY, DJANGO_HOST, '/accounts/login/');
  site = await browser(DJANGO_HOST);
  ledger.connect(await djangoClient(site));
  await ledger.traffic.write();
  await ledger.traffic.write();
});

describe('a broken release is not deployed, even with `--yes`', () => {
  const RELEASES: [name: string, breakIt: () => Promise<void>, error: RegExp][] = [
    [
      'a migration that only the real rows violate',
      () => editFile(MIGRATION, () => migrationOf('CREATE UNIQUE INDEX once ON notes_note ((id > 0))')),
      /could not create unique index/,
    ],
    [
      'a site that responds with 404',
      () => editFile('config/urls.py', (text) => text.replace('path("", notes)', 'path("notes/", notes)')),
      /HTTP 404, but the running release responds with HTTP 302/,
    ],
  ];

  it.each(RELEASES)('%s', async (name, breakIt, error) => {
    await breakIt();
    const { exitCode, all } = await rehearse(name, '--yes');
    expect(exitCode, all).toBe(2);
    expect(all).toContain('failed the rehearsal');
    expect(all).toMatch(error);
  });
});

it('runs a destructive migration only on the copy, and leaves nothing behind', async () => {
  await editFile(MIGRATION, () => migrationOf('DELETE FROM notes_note'));
  const { exitCode, all } = await rehearse('destructive migration');
  expect(exitCode, all).toBe(0);
  expect(all).toContain('The release works on node2: web:8000 responds with 302');
  expect(all).toMatch(/would make clients wait for about \d/);
  expect(all).toContain('Nothing was deployed.');
  expect((await ledger.traffic.audit()).filter(({ isStored }) => !isStored)).toEqual([]);
  expect(await must('node2', 'docker', 'ps', '--all', '--quiet', '--filter', 'name=covey-proof')).toBe('');
  expect(await covey('app', 'history', APP)).toMatch(/rehearse +.*done/);
});

it('restores the data if a migration fails halfway in a deploy without a rehearsal', async () => {
  await editFile(MIGRATION, () => migrationOf(ADD_COLUMN, "UPDATE notes_note SET text = ''", 'SELECT 1 / 0'));
  await expectNoFailedRequest('failed migration', () => ledger.expectFailedUp('DataError: division by zero'));
  const table = await columns();
  expect(table).toContain('letters');
  expect(table).not.toContain('stars');
});

it('deploys exactly the images that it has tested, while the database keeps running', async () => {
  const before = await containers();
  // A second build would have another result, because the test clears the master's build cache.
  await editFile('Dockerfile', (text) => text.replace('USER 1000', 'RUN date +%s%N > /built\nUSER 1000'));
  await editFile(MIGRATION, () => migrationOf(ADD_COLUMN));
  const running = ledger.laptop.attempt(APP, ['up', '--rehearse', '--yes']);
  let tested = '';
  await expectNoFailedRequest('rehearsal and deploy', async () => {
    const readStamp = 'docker exec covey-proof-web-1 cat /built 2>/dev/null || true';
    const read = async () => (tested = await must('node2', 'sh', '-c', readStamp));
    await expect.poll(read, { timeout: 120_000, interval: 1_000 }).toMatch(/\d/);
    await must('node1', 'docker', 'builder', 'prune', '--all', '--force');
    await running;
  });
  const { exitCode, all } = await running;
  expect(exitCode, all).toBe(0);
  expect((await covey('exec', APP, 'web', '--', 'cat', '/built')).trim()).toBe(tested.trim());
  expect((await readRows(site)).length).toBeGreaterThan(2);
  expect(await columns()).toContain('stars');
  expect(restartedServices(before, await containers())).toEqual(['web', 'worker']);
});
