import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { publishDirectory } from '../../lab/git-server.ts';
import { type CatalogFiles, MIT_LICENSE, writeCatalog } from '../support/templates.ts';
import { must } from './support.ts';

const KEYS = ['catalog.coolify', 'catalog.dokploy', 'catalog.lab'];

/** Commits templates to the lab's git server, and returns the repository's URL. */
export async function publishCatalog(files: CatalogFiles): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-catalog-'));
  try {
    await writeCatalog(directory, { LICENSE: MIT_LICENSE, ...files });
    return (await publishDirectory(directory, 'catalog')).http;
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** Makes these templates the cluster's only catalog, `lab`, so that no node contacts a public one. */
export async function useOnlyCatalog(files: CatalogFiles): Promise<AsyncDisposable> {
  const url = await publishCatalog(files);
  const values = KEYS.map((key) => `${key}=${key === 'catalog.lab' ? url : 'off'}`);
  await must('node1', 'covey', 'cluster', 'config', 'set', ...values);
  return {
    [Symbol.asyncDispose]: async () =>
      void (await must('node1', 'covey', 'cluster', 'config', 'remove', ...KEYS)),
  };
}
