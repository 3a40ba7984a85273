// A Django app with PostgreSQL, a one-shot migration service and a background worker.
import { rm } from 'node:fs/promises';
import { expect, it, onTestFinished } from 'vitest';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { type Browser, browser } from '../../real-apps/browser.ts';
import { GATEWAY, PASSWORD } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, restartedServices, useDeployment } from '../../real-apps/deployment.ts';
import { DJANGO_HOST, djangoClient, readRows } from '../../real-apps/django/client.ts';
import { testLifeCycle } from '../../real-apps/life-cycle.ts';

const APP = 'diary';
const MODELS = 'notes/models.py';
const MIGRATION = 'notes/migrations/0002_stars.py';
const diary = useDeployment('django', APP);
const { covey, containers, editService, expectNoFailedRequest } = diary;
let site: Browser;

/** Adds a column to the model. Its migration commits each step, so PostgreSQL cannot undo a failed one. */
async function addColumn(...furtherSql: string[]): Promise<void> {
  const migration = `from django.db import migrations, models


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("notes", "0001_initial")]
    operations = [
        migrations.AddField("Note", "stars", models.IntegerField(default=0)),
        *[migrations.RunSQL(sql) for sql in ${JSON.stringify(furtherSql)}],
    ]
`;
  const models = `${await diary.readProjectFile(MODELS)}    stars = models.IntegerField(default=0)\n`;
  await diary.laptop.write(APP, { [MODELS]: models, [MIGRATION]: migration });
}

it('migrates the database in the first `up`, and lets a new superuser log in', async () => {
  await covey('up', '--domain', DJANGO_HOST, ...FIRST_PLACEMENT);
  const createUser = ['createsuperuser', '--no-input', '--username', 'operator', '--email', 'a@example.com'];
  await covey(
    'exec',
    APP,
    'web',
    '--',
    'env',
    `DJANGO_SUPERUSER_PASSWORD=${PASSWORD}`,
    'django-admin',
    ...createUser,
  );
  await fetchPage(GATEWAY, DJANGO_HOST, '/accounts/login/');
  site = await browser(DJANGO_HOST);
  diary.connect(await djangoClient(site));
});

it('holds no request if only the worker changes', async () => {
  const before = await containers();
  await editService('worker', { command: 'django-admin count_letters --interval 0.2' });
  let output = '';
  await expectNoFailedRequest('change of the worker', async () => {
    output = await covey('up', '--json');
  });
  const { outcome } = JSON.parse(output.split('\n').findLast((line) => line.startsWith('{"outcome"')) ?? '');
  expect(outcome.wait ?? null).toBeNull();
  expect(restartedServices(before, await containers())).toEqual(['worker']);
});

it('leaves the data and the other services alone if only the worker is broken', async () => {
  const before = await containers();
  onTestFinished(await editService('worker', { command: 'django-admin count_leters' }));
  await expectNoFailedRequest('broken worker', () => diary.expectFailedUp("Unknown command: 'count_leters'"));
  expect(restartedServices(before, await containers())).toEqual(['worker']);
});

it('restores the code and the data together if a migration fails halfway', async () => {
  const models = await diary.readProjectFile(MODELS);
  onTestFinished(async () => {
    await diary.laptop.write(APP, { [MODELS]: models });
    await rm(diary.laptop.pathOf(`${APP}/${MIGRATION}`));
  });
  await addColumn("UPDATE notes_note SET text = ''", 'SELECT 1 / 0');
  await expectNoFailedRequest('failed migration', () => diary.expectFailedUp('DataError: division by zero'));
  expect((await readRows(site))[0]).not.toHaveProperty('stars');
  const table = await covey('exec', APP, 'db', '--', 'psql', '-U', 'notes', '-c', 'TABLE notes_note LIMIT 0');
  expect(table).toContain('letters');
  expect(table).not.toContain('stars');
});

it('runs the repaired migration while the database keeps running, and fails no request', async () => {
  const before = await containers();
  await addColumn();
  await expectNoFailedRequest('migration', () => covey('up'));
  expect((await readRows(site))[0]).toHaveProperty('stars', 0);
  expect(restartedServices(before, await containers())).toEqual(['web', 'worker']);
});

testLifeCycle(diary, {
  service: 'web',
  breakage: { command: 'gunicorn --bind 0.0.0.0:8000 --preload config.wgsi' },
  error: "No module named 'config.wgsi'",
});
