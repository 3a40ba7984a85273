// `covey up --rehearse` on a Django app with PostgreSQL, while clients read and write.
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
const ledger = useDeployment('django', APP);
const { covey, containers, editService, expectNoFailedRequest } = ledger;
let site: Browser;

/** A held request waits for at least the restart of Django, which takes longer on this machine. */
const LONGEST_UNHELD_REQUEST_MS = 2_000;

/** Changes a file of the project until the test has finished. */
async function editFile(path: string, change: (text: string) => string): Promise<void> {
  const file = ledger.laptop.pathOf(`${APP}/${path}`);
  const before = path === MIGRATION ? undefined : await readFile(file, 'utf8');
  await ledger.laptop.write(APP, { [path]: change(before ?? '') });
  onTestFinished(() => (before === undefined ? rm(file) : ledger.laptop.write(APP, { [path]: before })));
}

const migrationOf = (sql: string) => `from django.db import migrations


class Migration(migrations.Migration):
    dependencies = [("notes", "0001_initial")]
    operations = [migrations.RunSQL(${JSON.stringify(sql)})]
`;

const setCommand = async (service: string, command: string) =>
  onTestFinished(await editService(service, { command }));

const appendToWsgi = (code: string) => editFile('config/wsgi.py', (text) => `${text}${code}\n`);

/** Runs a rehearsal under traffic, and asserts that the live app has noticed nothing. */
async function rehearse(title: string, ...flags: string[]) {
  const [before, { deploy_id: deployId } = {}] = [await containers(), await record(APP)];
  const running = ledger.laptop.attempt(APP, ['up', '--rehearse', ...flags]);
  const { longestWaitMs } = await expectNoFailedRequest(title, () => running);
  const { exitCode, all } = await running;
  console.log(all);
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
      'a missing variable',
      () => editFile('config/settings.py', (text) => `${text}MAIL_KEY = os.environ["MAIL_KEY"]\n`),
      /KeyError: 'MAIL_KEY'/,
    ],
    [
      'a web server that crashes after ten seconds',
      () =>
        setCommand(
          'web',
          'sh -c "timeout 10 gunicorn --bind 0.0.0.0:8000 config.wsgi; echo out of luck; exit 1"',
        ),
      /web-1 crashed.*out of luck/s,
    ],
    [
      'a worker that crashes after ten seconds',
      () => setCommand('worker', 'sh -c "sleep 10; echo queue is gone; exit 1"'),
      /worker-1 crashed.*queue is gone/s,
    ],
    ['a syntax error', () => appendToWsgi('def broken(:'), /SyntaxError/],
    [
      'a site that responds with 500',
      () => editFile('notes/views.py', (text) => `${text}\n\ndef notes(request):\n    return 1 / 0\n`),
      /port 8000 with status 500/,
    ],
    [
      'a site that responds with 404',
      () => editFile('config/urls.py', (text) => text.replace('path("", notes)', 'path("notes/", notes)')),
      /HTTP 404, but the running release responds with HTTP 302/,
    ],
    [
      'a wrong database password',
      async () => onTestFinished(await editService('migrate', { environment: { DB_PASSWORD: 'wrong' } })),
      /password authentication failed/,
    ],
    [
      'a server that listens on another port',
      () => setCommand('web', 'gunicorn --bind 0.0.0.0:9000 config.wsgi'),
      /web-1.*8000/s,
    ],
    [
      'a database that rejects its configuration',
      () => setCommand('db', 'postgres -c no_such_setting=1'),
      /unrecognized configuration parameter/,
    ],
  ];

  it.each(RELEASES)('%s', async (name, breakIt, error) => {
    await breakIt();
    const { exitCode, all } = await rehearse(name, '--yes');
    expect(exitCode).toBe(2);
    expect(all).toContain('failed the rehearsal');
    expect(all).toMatch(error);
  });
});

it('runs a destructive migration only on the copy, and leaves nothing behind', async () => {
  await editFile(MIGRATION, () => migrationOf('DELETE FROM notes_note'));
  const { exitCode, all } = await rehearse('destructive migration');
  expect(exitCode).toBe(0);
  expect(all).toContain('The release works on node2: web:8000 responds with 302');
  expect(all).toMatch(/would make clients wait for about \d/);
  expect(all).toContain('Nothing was deployed.');
  expect((await ledger.traffic.audit()).filter(({ isStored }) => !isStored)).toEqual([]);
  expect(await must('node2', 'docker', 'ps', '--all', '--quiet', '--filter', 'name=covey-proof')).toBe('');
  expect(await covey('app', 'history', APP)).toMatch(/rehearse +.*done/);
});

it('deploys exactly the images that it has tested', async () => {
  // A second build would have another result, because the test clears the master's build cache.
  await editFile('Dockerfile', (text) => text.replace('USER 1000', 'RUN date +%s%N > /built\nUSER 1000'));
  await editFile(MIGRATION, () => migrationOf('ALTER TABLE notes_note ADD stars integer'));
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
  console.log(all);
  expect(exitCode).toBe(0);
  expect((await covey('exec', APP, 'web', '--', 'cat', '/built')).trim()).toBe(tested.trim());
  expect((await readRows(site)).length).toBeGreaterThan(2);
});
