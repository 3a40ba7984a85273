import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readComposeText } from '../../../../../src/docker/compose/settings/compose-text.ts';
import {
  findExampleEnvFile,
  variableFindings,
} from '../../../../../src/docker/compose/settings/variable-findings.ts';
import { writeSourceTree } from '../../../../support/source-tree.ts';

async function createSource(files: Record<string, string | Uint8Array>): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), 'covey-source-'));
  onTestFinished(() => rm(root, { recursive: true }));
  await writeSourceTree(root, files);
  return root;
}

const text = 'services: {} # é\n';
const utf16 = () => Buffer.from(`\uFEFF${text}`, 'utf16le');

it.each([
  ['UTF-8', Buffer.from(text)],
  ['UTF-16LE', utf16()],
  ['UTF-16BE', utf16().swap16()],
])('reads a compose file in %s', async (_, bytes) => {
  const root = await createSource({ 'compose.yml': bytes });
  expect(await readComposeText(root, 'compose.yml', false)).toBe(text);
});

it('names each missing variable, and gives the advice and the example file once', async () => {
  const exampleFile = await findExampleEnvFile(await createSource({ 'docker/example.env': '' }), 'docker');
  const model = { services: {}, secrets: { a: { environment: 'A' }, b: { environment: 'B' } } };
  expect(
    variableFindings(model, { exampleFile, release: {}, uses: [], references: [], variables: [] }).problems,
  ).toEqual([
    'The variable A has no value and no default.',
    expect.stringMatching(/^The variable B has no .*--env NAME=VALUE.*docker\/example\.env\.$/),
  ]);
});
