import { posix } from 'node:path';
import type { Limits } from '../../access/people.ts';
import { isRepositoryAllowed } from '../../access/repositories.ts';
import { dockerfileFault } from './build-rules.ts';
import { dockerfilesOf, judge, knownKeys, pathsNamed } from './judge.ts';
import { type Checkout, readSources } from './reading.ts';
import type { Refusal } from './refusal.ts';

/** How a tenant's repository is read, on whichever machine it is checked out. */
export interface Reading extends Checkout {
  /** The names of compose files that compose looks for. */
  starts: readonly string[];
  /** What compose makes of it, with the services of all profiles. */
  config(): Promise<unknown>;
  /** Those of the paths, below the folder, from which a link leads out of it. */
  leaving(paths: readonly string[]): Promise<ReadonlySet<string>>;
}

export interface Owned {
  limits: Limits;
  project: string;
  /** The release's, as a full path. */
  folder: string;
  driver: string;
  /** Names of containers of apps that are not the tenant's. */
  taken: readonly string[];
}

/**
 * All that a tenant's repository has and may not have. Compose reads it only where nothing would be
 * read from outside of it: until that is mended the rest is not told.
 */
export async function examineOwned(
  reading: Reading,
  about: Owned,
): Promise<{ refusals: Refusal[]; isRead: boolean }> {
  const refusals: Refusal[] = [];
  if ((await reading.leaves('service.json')) || (await reading.read('service.json')) !== undefined)
    refusals.push({
      file: 'service.json',
      what: 'this file is not allowed for tenants, because Consul runs its checks from the node, which has more network access than your app',
      instead: 'Remove the file, and list URLs of your sites in `CONSUL_CHECK_URLS`.',
    });
  const read = await readSources(reading, { starts: reading.starts, known: knownKeys });
  refusals.push(...read.refusals);
  if (read.refusals.length > 0) return { refusals, isRead: false };
  const config = await reading.config();
  const leaving = await reading.leaving(pathsNamed(config));
  const judged = judge(config, { ...about, leaving }, read.sources);
  return {
    refusals: [...refusals, ...judged, ...(await refusedInDockerfiles(reading, config, about.folder))],
    isRead: true,
  };
}

async function refusedInDockerfiles(reading: Reading, config: unknown, folder: string): Promise<Refusal[]> {
  const refusals: Refusal[] = [];
  for (const path of dockerfilesOf(config)) {
    const file = posix.relative(folder, path);
    if (file.startsWith('../') || (await reading.leaves(file))) continue; // told already
    const found = dockerfileFault((await reading.read(file)) ?? '');
    if (found) refusals.push({ file, line: found.line, what: found.what, instead: found.instead });
  }
  return refusals;
}

/**
 * Submodules that a deploy would refuse to fetch. A relative URL depends on that of the repository.
 */
export function refusedSubmodules(gitmodules: string, { repositories }: Limits): Refusal[] {
  return gitmodules.split('\n').flatMap((text, index) => {
    const url = /^url\s*=(.*)$/i.exec(text.trim())?.[1]?.replaceAll('"', '').trim();
    if (url === undefined || /^\.\.?\//.test(url) || isRepositoryAllowed(url, repositories)) return [];
    const instead = 'Commit the files to your repository, or ask a cluster admin to allow the URL.';
    return [
      {
        file: '.gitmodules',
        line: index + 1,
        what: `the submodule ${url} is not in your allowed repositories`,
        instead,
      },
    ];
  });
}
