import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  readPinnedModel,
  unpinRelease,
  writeCoveyEnvLines,
  writePinnedModel,
} from '../../../../src/docker/compose/release-files.ts';

let root: string;
beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'covey-env-'));
});
afterEach(() => rm(root, { recursive: true }));

const env = () => readFile(path.join(root, '.env'), 'utf8');
const write = (name: string, text: string) => writeFile(path.join(root, name), text);
const coveyLines = () => `# Below: what docker compose by hand needs. Written by covey.
COMPOSE_PROJECT_NAME=foo
COMPOSE_FILE=${root}/covey.compose.yml
`;

it.each([
  [null, '', ''],
  ['', '', ''],
  ['A=1\n', 'A=1\n', 'A=1\n'],
  ['A=1', 'A=1\n', 'A=1\n'],
  ['COMPOSE_PROJECT_NAME=foo\nA=1\n', 'COMPOSE_PROJECT_NAME=foo\nA=1\n', 'COMPOSE_PROJECT_NAME=foo\nA=1\n'],
  ['COMPOSE_FILE=a.yml\n', 'COMPOSE_FILE=a.yml\n', 'COMPOSE_FILE=a.yml\n'],
])("appends covey's lines to the .env %j only once, and removes them again", async (before, above, after) => {
  if (before !== null) await write('.env', before);
  for (let i = 0; i < 2; i++) {
    await writeCoveyEnvLines(root, 'foo');
    expect(await env()).toBe(above + coveyLines());
  }
  await write('covey.compose.yml', '{}');
  for (let i = 0; i < 2; i++) {
    await unpinRelease(root);
    expect(await env()).toBe(after);
  }
  expect(await readdir(root)).toEqual(['.env']);
});

it('reads the pinned model back unchanged, and returns undefined for a handwritten file', async () => {
  expect(await readPinnedModel(root)).toBeUndefined();
  const config = { services: { web: { command: 'echo \n# not a comment\n' } } };
  await writePinnedModel(root, 'foo', config);
  expect(await readPinnedModel(root)).toEqual(config);
  await write('covey.compose.yml', 'services: {web: {image: x}}');
  expect(await readPinnedModel(root)).toBeUndefined();
});

it("keeps the lines that a script has appended after covey's lines", async () => {
  await write('.env', 'A=1\n');
  await writeCoveyEnvLines(root, 'foo');
  await write('.env', `${await env()}TOKEN=x\n`);
  await unpinRelease(root);
  expect(await env()).toBe('A=1\nTOKEN=x\n');
});

it.each([
  ["A=1\nCONTAINER='$CONTAINER'\nCOMPOSE_PROJECT_NAME=foo\n", 'A=1\n'],
  ["COMPOSE_PROJECT_NAME=foo\nCONTAINER='$CONTAINER'\n", 'COMPOSE_PROJECT_NAME=foo\n'],
  [
    "COMPOSE_FILE=a.yml\nCONTAINER='$CONTAINER'\nCOMPOSE_PROJECT_NAME=foo\nCOMPOSE_FILE=/deploy/foo-1/a.yml:/deploy/foo-1/covey.logging.yml\n",
    'COMPOSE_FILE=a.yml\n',
  ],
])('removes the lines and the file that version 0.1.0 added: %j', async (text, before) => {
  await write('.env', text);
  await write('covey.logging.yml', 'services: {}\n');
  await unpinRelease(root);
  expect(await env()).toBe(before);
  expect(await readdir(root)).toEqual(['.env']);
});

it("removes covey's lines idempotently, even if the repository contains them", async () => {
  const head = coveyLines().split('\n', 1)[0];
  const block = `${head}\nA=of the repository\nSRC=./data\n`;
  // Otherwise validation could see a different SRC than compose does after the next removal.
  await write('.env', `SRC=/\n${block}${block}${head}`);
  await unpinRelease(root);
  const once = await env();
  await unpinRelease(root);
  expect([once, await env()]).toEqual(['SRC=/\n', 'SRC=/\n']);
});

it("reads a .env that links within the repository, without writing to the link's target", async () => {
  await write('prod.env', 'A=1\n');
  await symlink('prod.env', path.join(root, '.env'));
  await writeCoveyEnvLines(root, 'foo');
  expect(await env()).toBe(`A=1\n${coveyLines()}`);
  expect(await readFile(path.join(root, 'prod.env'), 'utf8')).toBe('A=1\n');
});

it('rejects a .env that links out of the repository or is a directory', async () => {
  await symlink('/etc/hostname', path.join(root, '.env'));
  await expect(writeCoveyEnvLines(root, 'foo')).rejects.toMatchObject({ code: 'invalid' });
  await expect(unpinRelease(root)).rejects.toMatchObject({ code: 'invalid' });
  await rm(path.join(root, '.env'));
  await mkdir(path.join(root, '.env'));
  await expect(writeCoveyEnvLines(root, 'foo')).rejects.toMatchObject({ code: 'invalid' });
});
