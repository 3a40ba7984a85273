// An app from `covey up`, which exists since format 3, with every kind of data and two releases.
import { expect, it } from 'vitest';
import { covey, must, record } from '../../e2e/support.ts';
import { fetchPage, postForm } from '../../e2e/up/laptop.ts';
import { DATA_DIRECTORIES, notesCompose } from '../../e2e/up/notes-project.ts';
import type { StoredApp } from './git-app.ts';
import { notesImageFiles, projectOnNode } from './project.ts';

export const APP = 'notes';
export const HOST = 'notes.up.lab';
const PASSWORD = 'correct-horse-4711';
const MARKERS = DATA_DIRECTORIES.map((directory) => `${directory}/marker`).join(' ');

const { up, writeProject } = projectOnNode(APP);
const inContainer = (script: string) => must('node2', 'covey', 'exec', APP, '--', 'sh', '-c', script);

async function write(): Promise<void> {
  await writeProject({
    'compose.yaml': notesCompose(),
    'compose.override.yaml': 'services: { web: { volumes: ["./app.sqlite:/srv/app.sqlite"] } }',
    'app.sqlite': 'uploaded\n',
    ...(await notesImageFiles()),
    '.env': `PASSWORD=${PASSWORD}\n`,
    'data/notes': 'seeded\n',
  });
  // With automatic failover, the watchdog would stop the app while all peers are dead.
  await up('--domain', HOST, '--master', 'node3', '--slave', 'node2', '--no-failover', '--yes');
  await inContainer(`echo kept | tee ${MARKERS}`);
  await postForm(HOST, '/notes', 'first');
  await writeProject({ release: 'two\n' });
  await up('--yes');
  await postForm(HOST, '/notes', 'second');
}

const networksOn = (node: string) =>
  must(node, 'docker', 'ps', '--filter', `name=^${APP}-web-1$`, '--format', '{{.Networks}}');

async function expectApp(release: string, notes: string): Promise<void> {
  expect(await fetchPage('node1', HOST, '/release')).toBe(release);
  expect(await fetchPage('node1', HOST, '/notes')).toBe(notes);
  expect(await inContainer(`cat ${MARKERS}; echo "$DATABASE_URL"`)).toBe(
    `kept\nkept\nkept\npostgres://notes:${PASSWORD}@db/notes\n`,
  );
}

function declareTests(format: number): void {
  it('has its domain, variables and data', async () => {
    expect((await record(APP))?.settings).toMatchObject({ domains: [{ host: HOST }] });
    await expectApp('two\n', 'seeded\ntext=first\ntext=second\n');
  });

  it('moves with its data', async () => {
    await must('node1', 'covey', 'move', APP, '--to', 'node1');
    await expectApp('two\n', 'seeded\ntext=first\ntext=second\n');
  });

  it('is rolled back after the move, with a snapshot that the old version created', async () => {
    await must('node1', 'covey', 'rollback', APP, '--yes');
    await expectApp('one\n', 'seeded\ntext=first\n');
    if (format <= 5) expect(await networksOn('node1')).toContain('cluster_default');
  });

  it('keeps the writes to a data file in `covey up` and in a move', async () => {
    await inContainer('echo written >>/srv/app.sqlite');
    // Format 3 leaves the file in the release directory, until `covey up` protects it.
    if (format === 3) {
      const { exitCode, stderr } = await covey('node1', 'move', APP, '--to', 'node2');
      expect(stderr).toContain('app.sqlite');
      expect(exitCode).not.toBe(0);
      expect(await record(APP)).toMatchObject({ master: 'node1' });
    }
    const move = () => must('node1', 'covey', 'move', APP, '--to', 'node2');
    await writeProject({ release: 'three\n' });
    for (const operation of format === 3 ? [up, move] : [move, up]) await operation();
    await expectApp('three\n', 'seeded\ntext=first\n');
    expect(await inContainer('cat /srv/app.sqlite')).toBe('uploaded\nwritten\n');
    expect(await networksOn('node2')).not.toContain('cluster_default');
  });
}

export const uploadedApp = (format: number): StoredApp => ({
  title: 'an app from `covey up`',
  name: () => APP,
  write,
  declareTests: () => declareTests(format),
});
