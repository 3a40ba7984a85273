import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { PINNED_FILE } from '../../../../src/docker/compose/pinned.ts';
import { writePinnedModel } from '../../../../src/docker/compose/release-files.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { pathExists } from '../../../../src/lib/files.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-fetch-'));
});
afterEach(() => rm(root, { recursive: true }));

/** Fetches a commit that contains these files. */
async function fetchInto(directory: string, files: Readonly<Record<string, string>>) {
  const git = {
    commitOf: async (dir: string) => {
      if (await pathExists(dir)) return 'c';
      throw new CoveyError('not-found', `${dir} is not a git checkout`);
    },
    checkout: async () => {
      if (await pathExists(directory)) return;
      await mkdir(directory);
      for (const [name, text] of Object.entries(files)) await writeFile(join(directory, name), text);
    },
  };
  const actions = actionsWith({ git } as unknown as StepFakes);
  const source = {
    folder: directory,
    project: 'shop',
    repo: 'https://git.example.com/shop',
    branch: 'master',
  };
  const mandate = { app: 'shop', fence: 1, operation: 'o' };
  const { signal } = new AbortController();
  const fetch = { kind: 'fetch', ...source, commit: 'c', from: '' } as const;
  expect(await actions.run(fetch, { signal, report: () => undefined, mandate })).toEqual({ commit: 'c' });
}

it('removes a pinned file and generated .env lines that come from the repository', async () => {
  const directory = join(root, 'new');
  const env = 'A=1\n# Below: what docker compose by hand needs. Written by covey.\nB=2\nC=3\n';
  await fetchInto(directory, { [PINNED_FILE]: '{"services": {}}', '.env': env });
  expect(await readdir(directory)).toEqual(['.env']);
  expect(await readFile(join(directory, '.env'), 'utf8')).toBe('A=1\n');
});

it('leaves an existing pinned release unchanged, because it may be running', async () => {
  const directory = join(root, 'there');
  await mkdir(directory);
  await writePinnedModel(directory, 'shop', { services: {} });
  const before = await readFile(join(directory, '.env'), 'utf8');
  await fetchInto(directory, {});
  expect((await readdir(directory)).toSorted()).toEqual(['.env', PINNED_FILE]);
  expect(await readFile(join(directory, '.env'), 'utf8')).toBe(before);
});
