// An app's data under other names: after a rename, in a copy, and after a destroy. The tests run in order.
import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { configureSftpStore } from '../../e2e/sftp-store.ts';
import { must, record } from '../../e2e/support.ts';
import {
  createLaptop,
  fetchPage,
  type Laptop,
  postForm,
  removeApp,
  suggestionIn,
} from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE, notesCompose } from '../../e2e/up/notes-project.ts';

const [OLD, NEW, COPY] = ['old-notes', 'new-notes', 'copied-notes'];
const HOST = 'notes.renamed.lab';
const FIRST_UP = ['up', '--domain', HOST, '--master', 'node1', '--replica', 'node2', '--yes'];
const cleanup = new AsyncDisposableStack();
let laptop: Laptop;

const covey = (...args: string[]) => laptop.covey(OLD, ...args);
const inApp = (app: string, script: string) => must('node3', 'covey', 'exec', app, '--', 'sh', '-c', script);
const notes = () => fetchPage('node3', HOST, '/notes');

async function removeAll(): Promise<void> {
  for (const app of [OLD, NEW, COPY]) await removeApp(app);
  await must('node1', 'consul', 'kv', 'delete', '-recurse', 'covey/former-names/');
}

beforeAll(async () => {
  laptop = cleanup.adopt(await createLaptop(), ({ remove }) => remove());
  await removeAll();
  cleanup.use(await configureSftpStore(laptop.pathOf(''), '--between', '01:00-01:01', '--zone', 'UTC'));
  cleanup.defer(removeAll);
  const files = {
    'compose.yaml': notesCompose(),
    Dockerfile: NOTES_DOCKERFILE,
    '.env': 'PASSWORD=of-the-notes\n',
    release: 'one\n',
  };
  await laptop.write(OLD, files, NOTES_TEMPLATE);
  await covey(...FIRST_UP);
  await notes();
  await postForm(HOST, '/notes', 'first');
  await laptop.write(OLD, { release: 'two\n' });
  await covey('up', '--yes');
  await postForm(HOST, '/notes', 'second');
  await covey('backup', 'create', OLD, '--wait');
});
afterAll(() => cleanup.disposeAsync());

describe('a renamed app', () => {
  it('keeps its data and variables, and nothing remains under the old name', async () => {
    await covey('app', 'rename', OLD, NEW, '--wait');
    expect(await record(OLD)).toBeUndefined();
    expect(await record(NEW)).toMatchObject({ former_names: [{ name: OLD }] });
    expect(await notes()).toBe('text=first\ntext=second\n');
    expect(await inApp(NEW, 'echo "$DATABASE_URL"')).toContain('of-the-notes');
    const list =
      'docker ps -a; docker volume ls; docker images; ls -A /deploy /deploy/.past /deploy/.pushed; :';
    for (const node of ['node1', 'node2'])
      expect(await must(node, 'sh', '-c', list)).not.toMatch(/old-?notes/);
  });

  it('rolls back to the release and the data from before the rename', async () => {
    await covey('rollback', NEW, '--yes');
    expect(await fetchPage('node3', HOST, '/release')).toBe('one\n');
    expect(await notes()).toBe('text=first\n');
  });

  it('needs no service name in `covey cp`, because it has only one service', async () => {
    await laptop.covey('', 'cp', `${NEW}:/data/notes`, 'downloaded');
    expect(await readFile(laptop.pathOf('downloaded'), 'utf8')).toBe('text=first\n');
  });

  it('lists and verifies the backup from before the rename', async () => {
    expect(await laptop.covey('', 'backup', 'list')).toMatch(/^new-notes .* old-notes$/m);
    await covey('backup', 'verify', NEW);
  });

  it('is copied from that backup to a new app, with its variables and without its domain', async () => {
    await covey('backup', 'restore', COPY, '--from', NEW, '--online', '--yes');
    expect(await inApp(COPY, 'cat /data/notes; echo "$DATABASE_URL"')).toBe(
      'text=first\ntext=second\npostgres://notes:of-the-notes@db/notes\n',
    );
    expect(await record(COPY)).toMatchObject({ master: 'node2', domains: [] });
    await covey('domain', 'add', COPY, 'copy.renamed.lab');
    expect(await record(COPY)).toMatchObject({ domains: ['copy.renamed.lab'] });
  });
});

describe('the last state of a destroyed app', () => {
  beforeAll(async () => {
    await inApp(NEW, 'echo last > /data/notes; echo picture > /uploads/last');
    await covey('app', 'destroy', NEW, '--yes', '--wait');
  });

  it('is restored into an app on another node', async () => {
    await covey('snapshot', 'restore', COPY, '--from', NEW, '--yes');
    expect(await inApp(COPY, 'cat /data/notes')).toBe('last\n');
  });

  it('is not in a new app of that name, until the suggested command restores it', async () => {
    const output = await covey(...FIRST_UP, '--name', NEW);
    expect(await notes()).toBe('');
    await laptop.paste(`${suggestionIn(output, 'restore')} --yes`);
    expect(await inApp(NEW, 'cat /data/notes /uploads/last')).toBe('last\npicture\n');
  });

  it('is deleted by `covey snapshot remove`, which leaves the live data alone', async () => {
    expect(await covey('snapshot', 'list', NEW)).toContain('@+removed');
    await covey('snapshot', 'remove', NEW, '--all', '--yes', '--wait');
    expect(await covey('snapshot', 'list', NEW)).not.toContain('@+removed');
    expect(await notes()).toBe('last\n');
  });
});
