// The app from `covey up` that the upgrade tests of 0.3.0 and later releases create.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { root } from '../../lab/settings.ts';
import { must, record, runOn } from '../e2e/support.ts';
import { fetchPage, postForm } from '../e2e/up/laptop.ts';
import { DATA_DIRECTORIES, NOTES_DOCKERFILE, NOTES_TEMPLATE, notesCompose } from '../e2e/up/notes-project.ts';

export const APP = 'notes';
const HOST = 'notes.up.lab';
const PASSWORD = 'correct-horse-4711';
/** The project is on node2, whose CLI has the version of that node. */
const PROJECT = `/root/${APP}`;
const MARKERS = DATA_DIRECTORIES.map((directory) => `${directory}/marker`).join(' ');

let settingsBefore: unknown;

export const inContainer = (script: string) => must('node2', 'covey', 'exec', APP, '--', 'sh', '-c', script);
export const up = (...flags: string[]) =>
  must('node2', 'sh', '-c', 'cd "$0" && exec covey up "$@"', PROJECT, ...flags);

export async function writeProject(files: Record<string, string>): Promise<void> {
  for (const [path, input] of Object.entries(files)) {
    const argv = ['sh', '-c', 'mkdir -p "$(dirname "$0")" && cat >"$0"', join(PROJECT, path)];
    expect(await runOn('node2', argv, { input })).toMatchObject({ exitCode: 0 });
  }
}

export async function createAppWithSettings(): Promise<void> {
  await writeProject({
    'compose.yaml': notesCompose(),
    'compose.override.yaml': 'services: { web: { volumes: ["./app.sqlite:/srv/app.sqlite"] } }',
    'app.sqlite': 'uploaded\n',
    Dockerfile: NOTES_DOCKERFILE,
    'server.pl': await readFile(join(root, NOTES_TEMPLATE, 'server.pl'), 'utf8'),
    release: 'one\n',
    '.env': `PASSWORD=${PASSWORD}\n`,
    'data/notes': 'seeded\n',
  });
  await up('--domain', HOST, '--master', 'node3', '--slave', 'node2', '--yes');
  await inContainer(`echo kept | tee ${MARKERS}`);
  await postForm(HOST, '/notes', 'first');
  await writeProject({ release: 'two\n' });
  await up('--yes');
  await postForm(HOST, '/notes', 'second');
  settingsBefore = (await record(APP))?.settings;
}

export async function expectApp(release: string, notes: string): Promise<void> {
  expect(await fetchPage('node1', HOST, '/release')).toBe(release);
  expect(await fetchPage('node1', HOST, '/notes')).toBe(notes);
  expect(await inContainer(`cat ${MARKERS}; echo "$DATABASE_URL"`)).toBe(
    `kept\nkept\nkept\npostgres://notes:${PASSWORD}@db/notes\n`,
  );
}

/** Declares the tests of the app on the upgraded cluster. They leave its first release on node1. */
export function testAppAfterUpgrade(): void {
  it('an app from `covey up` keeps its settings, variables and data', async () => {
    expect(settingsBefore).toMatchObject({ domains: [{ host: HOST }] });
    expect((await record(APP))?.settings).toEqual(settingsBefore);
    await expectApp('two\n', 'seeded\ntext=first\ntext=second\n');
  });

  it('that app moves with its data', async () => {
    await must('node1', 'covey', 'move', APP, '--to', 'node1');
    await expectApp('two\n', 'seeded\ntext=first\ntext=second\n');
  });

  it('that app is rolled back after the move, with a snapshot that the old version created', async () => {
    await must('node1', 'covey', 'rollback', APP, '--yes');
    await expectApp('one\n', 'seeded\ntext=first\n');
  });
}
