import { chmod, mkdtemp, readdir, rm, symlink, truncate, utimes } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { UploadLimits } from '../../../src/cli/up/upload/limits.ts';
import { prepareUpload } from '../../../src/cli/up/upload/prepare-upload.ts';
import type { UploadPaths } from '../../../src/cli/up/upload/project-needs.ts';
import { sourceReadError } from '../../../src/cli/up/upload/read-source.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { writeSourceTree } from '../../support/source-tree.ts';

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-upload-'));
});
afterEach(() => rm(root, { recursive: true }));

const prepare = (
  paths: Partial<UploadPaths> = {},
  { limits, at = '.' }: { limits?: UploadLimits; at?: string } = {},
) =>
  prepareUpload(
    join(root, at),
    { omit: [], data: [], required: [], ...paths },
    new AbortController().signal,
    limits,
  );

/** Writes files with distinct contents, because equal files are one object. */
const writeFiles = (names: string[]) =>
  writeSourceTree(root, Object.fromEntries(names.map((name) => [name, name])));

const filesOf = ({ objects }: Awaited<ReturnType<typeof prepare>>) =>
  objects.flatMap(({ content }) => (Buffer.isBuffer(content) ? [] : content.path));

const IGNORED = [
  '.env',
  '.env.production',
  'data/PG_VERSION',
  'dist/app.js',
  'dump.sql',
  'node_modules/a.js',
  'secrets/db.txt',
];
const COPY_ALL = { Dockerfile: 'COPY . .' };

it.each<[string, Record<string, string>, Partial<UploadPaths>, string[]]>([
  ['nothing refers to them', {}, {}, []],
  [
    'they are data or required',
    {},
    { data: ['./data'], required: ['secrets/db.txt'] },
    ['data/PG_VERSION', 'secrets/db.txt'],
  ],
  ['they are required but omitted', {}, { omit: ['.env', 'data'], required: ['.env', 'data'] }, []],
  ['a Dockerfile names one', { Dockerfile: 'COPY dist/*.js /app/' }, { required: ['.'] }, ['dist/app.js']],
  ['a Dockerfile copies everything', COPY_ALL, { required: ['.'] }, ['data/PG_VERSION', 'dist/app.js']],
  [
    '.dockerignore has an exception',
    { ...COPY_ALL, '.dockerignore': '*\n!dist/app.js' },
    { required: ['.'] },
    ['dist/app.js'],
  ],
  [
    'the Dockerfile has another name',
    { 'ci/web.Dockerfile': 'COPY dist /app' },
    { required: ['.', 'ci/web.Dockerfile'] },
    ['dist/app.js'],
  ],
  [
    'the root is mounted',
    { Dockerfile: 'FROM node' },
    { required: ['.'], mounted: ['.'], omit: ['data'] },
    ['dist/app.js', 'node_modules/a.js'],
  ],
  [
    '.coveyignore overrides the rules',
    { '.coveyignore': '!dump.sql\ndata' },
    { data: ['data'] },
    ['dump.sql'],
  ],
])('selects the needed ignored files if %s', async (_, files, paths, expected) => {
  await writeFiles([...IGNORED, '.env.example']);
  await writeSourceTree(root, { '.gitignore': 'data\ndist/\n*.sql\n/secrets\n', ...files });
  const uploaded = filesOf(await prepare(paths));
  expect(uploaded.filter((path) => IGNORED.includes(path))).toEqual(expected);
  expect(uploaded).toContain('.env.example');
});

it('uploads tracked and untracked files, and applies the .gitignore of the enclosing repository', async () => {
  await writeFiles(['app/out/tracked', 'app/out/built', 'app/new']);
  await writeSourceTree(root, { '.gitignore': '/app/out\n' });
  await runCommand('git', ['init', '--quiet'], { cwd: root });
  await runCommand('git', ['add', '--force', 'app/out/tracked'], { cwd: root });
  const before = await readdir(root, { recursive: true });
  expect(filesOf(await prepare({}, { at: 'app' }))).toEqual(['new', 'out/tracked']);
  expect(await readdir(root, { recursive: true })).toEqual(before);
});

it('omits the target of an omitted link, and includes the target of a required link', async () => {
  await writeFiles(['production.conf', 'build/site.conf']);
  await writeSourceTree(root, { '.gitignore': 'build' });
  await symlink('production.conf', join(root, '.env'));
  await symlink('./build/site.conf', join(root, 'site.conf'));
  expect(filesOf(await prepare({ omit: ['.env'], required: ['site.conf'] }))).toEqual([
    '.gitignore',
    'build/site.conf',
  ]);
});

it('gives the same commit for other file times and another umask', async () => {
  await writeFiles(['directory/file']);
  const { commit } = await prepare();
  await utimes(join(root, 'directory/file'), 1, 1);
  await chmod(join(root, 'directory/file'), 0o664);
  await chmod(join(root, 'directory'), 0o775);
  expect((await prepare()).commit).toBe(commit);
});

it('warns about special files, likely secrets, and a repository in a data directory', async () => {
  await writeFiles(['.env.local', 'api/.env', 'data/.git/HEAD']);
  await runCommand('mkfifo', [join(root, 'pipe')]);
  const { warnings } = await prepare({ required: ['.', 'api'], data: ['data'] });
  expect(warnings.map(({ subject }) => subject)).toEqual(['.env.local', 'data/.git', 'pipe', 'api/.env']);
});

it('states the limit and the largest paths of a directory that is too large', async () => {
  await writeFiles(['media/videos/a.mp4', 'b.iso', 'many/1', 'many/2', 'many/3', 'many/4']);
  await truncate(join(root, 'media/videos/a.mp4'), 40_000_000_000);
  await truncate(join(root, 'b.iso'), 2_000_000);
  await expect(prepare()).rejects.toThrow(
    'the limit is 476.8 MiB. The largest paths are media/videos/a.mp4 (37.3 GiB), b.iso (1.9 MiB)',
  );
  await expect(prepare({}, { limits: { bytes: Number.POSITIVE_INFINITY, entries: 3 } })).rejects.toThrow(
    'the limit is 3 files. The largest paths are many (5 files)',
  );
});

it.each(['/etc/hostname', '../../missing', 'up/../outside'])('rejects a link to %s', async (target) => {
  await writeFiles(['a/file']);
  await symlink('..', join(root, 'a/up'));
  await symlink(target, join(root, 'a/link'));
  await expect(prepare()).rejects.toThrow(`The symbolic link a/link points to ${target}, which is outside`);
});

it('accepts a link in a data directory to a path that exists only in the container', async () => {
  await writeFiles(['data/ibdata1']);
  await symlink('/covey-test-missing/mysqld.sock', join(root, 'data/mysql.sock'));
  expect((await prepare({ data: ['data'] })).files).toBe(2);
});

it('rejects a name that git does not check out', async () => {
  await writeFiles(['a/.GIT/config']);
  await expect(prepare()).rejects.toThrow('Cannot upload a/.GIT: git reserves this name.');
});

it('suggests sudo for a path that the user may not read', () => {
  expect(sourceReadError('data', Object.assign(new Error('denied'), { code: 'EACCES' }))).toMatchObject({
    message: 'Cannot read data: permission denied.',
    hint: expect.stringContaining('sudo'),
  });
});

it.each([
  ['COPY .env /app/', '', ['variable-visible']],
  ['COPY . .', '', ['variable-visible', 'file-not-deployed']],
  ['COPY . .', '*.env\n.env', []],
  ['COPY src /app/', '', []],
])(
  'with `%s` and the .dockerignore %j, the warnings about env files are %j',
  async (step, ignored, reasons) => {
    await writeSourceTree(root, { Dockerfile: step, '.dockerignore': ignored, '.env': '', 'live.env': '' });
    const envFiles = { stored: ['.env'], imported: ['live.env'] };
    const { warnings } = await prepare({ required: ['.'], omit: ['.env', 'live.env'], envFiles });
    expect(warnings.map(({ reason }) => reason)).toEqual(reasons);
  },
);
