import { cp, mkdtemp, rm, utimes } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { ProjectModel } from '../../../../src/app/compose/model.ts';
import { formatDeployDate } from '../../../../src/app/record.ts';
import type { CliSession } from '../../../../src/cli/session.ts';
import {
  type DirectoryInVolume,
  describeLocalDataChanges,
} from '../../../../src/cli/up/local-data-changes.ts';
import { readVolumePath } from '../../../../src/volumes/read-path.ts';
import { writeSourceTree } from '../../../support/source-tree.ts';

const FILES = { 'app.conf': 'a', 'old.txt': 'a', 'db/PG_VERSION': '17', 'sub/b.conf': 'a' };
const SEEDED = new Date(Date.now() - 60_000);
const DEPLOYED = new Date(Date.now() - 30_000);

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-changes-'));
  await writeSourceTree(join(root, 'config'), FILES);
  for (const file of Object.keys(FILES)) await utimes(join(root, 'config', file), SEEDED, SEEDED);
  await cp(join(root, 'config'), join(root, 'volume'), { recursive: true, preserveTimestamps: true });
});
afterEach(() => rm(root, { recursive: true }));

function notes(config?: ProjectModel, file?: Partial<DirectoryInVolume>): Promise<string[]> {
  const { signal } = new AbortController();
  async function* stream(_method: unknown, { path }: { path: string }) {
    for await (const item of readVolumePath(join(root, 'volume'), path))
      yield Buffer.isBuffer(item)
        ? { data: item }
        : { entry: { ...item, kind: item.kind.replace('directory', 'folder').toUpperCase() } };
  }
  const session = { connection: { stream }, signal } as unknown as CliSession;
  const app = { name: 'shop', deployDate: formatDeployDate(DEPLOYED) };
  const directory = { directory: 'config', volume: 'shop_config', mounts: ['reader:/ro', 'web:/config'] };
  return describeLocalDataChanges(session, { app, root, config }, [{ ...directory, ...file }]);
}

it.each([
  ['nothing has changed', 'config', {}],
  ['the app has changed its files', 'volume', { 'app.conf': 'written', 'new.txt': '' }],
  ['files were rewritten with the same content', 'config', FILES],
  ['a local run has changed databases and logs', 'config', { 'db/base': 'a', 'a.sqlite': 'a', 'a.log': 'a' }],
])('there is no note if %s', async (_, side, files) => {
  await writeSourceTree(join(root, side), files);
  await rm(join(root, 'volume/old.txt'));
  if (files === FILES) await utimes(join(root, 'config/old.txt'), SEEDED, SEEDED);
  expect(await notes()).toEqual([]);
});

it('the note has a command for each edited or added path, through a writable mount', async () => {
  await writeSourceTree(join(root, 'config'), {
    'app.conf': 'b',
    'sub/my new/c': '',
    'sub/b.conf': 'longer',
  });
  const local = relative('', join(root, 'config'));
  const config = { services: { reader: { volumes: [{ target: '/ro', read_only: true }] } } };
  expect(await notes(config)).toEqual([
    expect.stringContaining('Local changes in ./config'),
    `  \`covey cp ${local}/app.conf shop:web:/config/\``,
    `  \`covey cp ${local}/sub/b.conf shop:web:/config/sub/\``,
    `  \`covey cp '${local}/sub/my new' shop:web:/config/sub/\``,
    expect.stringContaining('`covey restart shop web`'),
  ]);
});

it.each([
  ['settings.json', { format: 'other', isLinked: true, isMounted: false }],
  ['app.sqlite', { format: 'sqlite', isLinked: false, isMounted: true }],
] as const)('the data file %s gets a note only after a local edit', async (name, file) => {
  const inVolume = { directory: `config/${name}`, mounts: [`web:/app/${name}`], file };
  await writeSourceTree(join(root, 'config'), { [name]: 'seed', 'other.txt': 'not in this volume' });
  await utimes(join(root, 'config', name), SEEDED, SEEDED);
  await writeSourceTree(join(root, 'volume'), { [name]: 'written by the app' });
  expect(await notes(undefined, inVolume)).toEqual([]);

  await writeSourceTree(join(root, 'config'), { [name]: 'edited' });
  expect(await notes(undefined, inVolume)).toEqual([
    expect.stringContaining(`Local changes in ./config/${name}`),
    expect.stringContaining(`covey cp ${relative('', join(root, 'config', name))} shop:web:/app/${name}`),
    ...(file.format === 'sqlite' ? [] : [expect.stringContaining('`covey restart shop web`')]),
  ]);
});
