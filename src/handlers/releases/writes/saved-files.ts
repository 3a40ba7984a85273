import { readdir } from 'node:fs/promises';
import { posix } from 'node:path';
import { WRITTEN_DIRECTORY } from '../../../docker/release-cleanup.ts';
import { ifExists } from '../../../lib/files.ts';
import { appOfReleaseName } from '../../../lib/release-names.ts';
import type { Fact } from '../../../observed/facts.ts';

/** Returns the directories with the files that apps have written into removed releases, by app. */
export async function listSavedFiles(deployRoot: string): Promise<Map<string, Fact<'saved'>>> {
  const root = posix.join(deployRoot, WRITTEN_DIRECTORY);
  const entries = (await ifExists(readdir(root, { withFileTypes: true }))) ?? [];
  const facts = new Map<string, Fact<'saved'>>();
  for (const { name } of entries.filter((entry) => entry.isDirectory())) {
    const app = appOfReleaseName(name);
    if (app === undefined) continue;
    const { directories = [], count = 0 } = facts.get(app) ?? {};
    facts.set(app, { app, directories: [...directories, posix.join(root, name)], count: count + 1 });
  }
  return facts;
}
