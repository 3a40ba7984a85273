// The steps that compare the access to the node of two releases.
import { join } from 'node:path';
import { z } from 'zod';
import { withoutUrlCredentials } from '../../access/repositories.ts';
import { fingerprintOf } from '../../app/catalog/review/exact-value.ts';
import { addedHostAccess } from '../../app/catalog/review/host-access.ts';
import { grantedAccessOf, releaseAccessOf } from '../../app/catalog/review/release-access.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import { unpinRelease } from '../../docker/compose/release-files.ts';
import { loadReleaseForReview } from '../../docker/compose/review/loaded-release.ts';
import { sourceAccessOf } from '../../docker/compose/review/source-access.ts';
import { clearSourceCache } from '../../docker/compose/source-cache.ts';
import type { Git } from '../../git/git.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { exists } from '../../lib/release-dirs.ts';
import { defineNodeStep, releaseLocationFields } from './kind.ts';

interface ReviewDeps {
  compose: Pick<Compose, 'config' | 'values' | 'redactor'>;
  /** The name of covey's volume driver. */
  driver: string;
}

const reviewFields = { ...releaseLocationFields, domains: z.array(z.string()) };

export const grantedAccessResult = z.object({
  /** Fingerprints, because a sentence may contain the value of a variable. */
  granted: z.array(z.string()),
  /** The URLs of the submodules and Git LFS servers, for which the node uses its own credentials. */
  repositories: z.array(z.string()),
});

/** Reviews a fresh copy of the running release, which it may change. Result: `grantedAccessResult`. */
export const grantedAccessStep = defineNodeStep({
  schema: z.object({ ...reviewFields, kind: z.literal('granted-access'), repo: z.string() }),
  run: async (
    { compose, driver, git }: ReviewDeps & { git: Pick<Git, 'referencedUrls'> },
    { folder: dir, project, domains, repo },
    { signal, report },
  ): Promise<z.output<typeof grantedAccessResult>> => {
    const release = { dir, project, driver, domains, signal };
    const granted: string[] = [];
    try {
      granted.push(...(await sourceAccessOf(compose, release)).access);
      granted.push(...grantedAccessOf(await loadReleaseForReview(compose, release)));
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code !== 'invalid') throw thrown;
      // A release that needs no access can still replace it.
      report(`cannot load the running release, so its access is not granted again: ${message}`);
    }
    const repositories = (await git.referencedUrls(dir, repo, { signal })).map(withoutUrlCredentials);
    return { granted: granted.map(fingerprintOf), repositories };
  },
  undo: null,
});

export const addedAccessResult = z.object({ added: z.array(z.string()) });

/**
 * Finds the access of a fetched release that is not `granted`. Compose loads the release only if it
 * would read nothing new on the node. Result: `addedAccessResult`.
 */
export const addedAccessStep = defineNodeStep({
  schema: z.object({
    ...reviewFields,
    kind: z.literal('added-access'),
    granted: z.array(z.string()),
    /** The deploy would run update.sh. Even an unchanged script can run any file of the new source. */
    update: z.boolean(),
  }),
  run: async (
    { compose, driver }: ReviewDeps,
    { folder: dir, project, domains, granted, update },
    { signal },
  ): Promise<z.output<typeof addedAccessResult>> => {
    // With a reused request ID, the directory may be that of an earlier release.
    await unpinRelease(dir);
    clearSourceCache();
    const release = { dir, project, driver, domains, signal };
    const { access, unreviewable } = await sourceAccessOf(compose, release);
    const added = [
      ...addedHostAccess(access, granted, fingerprintOf),
      ...unreviewable.map((part) => `covey cannot review this: ${part}`),
    ];
    if (added.length === 0)
      added.push(
        ...addedHostAccess(
          releaseAccessOf(await loadReleaseForReview(compose, release)),
          granted,
          fingerprintOf,
        ),
      );
    if (update && (await exists(join(dir, 'update.sh'))))
      added.push('`--update` would run update.sh on the node.');
    return { added: added.length === 0 ? [] : added.map(await compose.redactor(dir, project, { signal })) };
  },
  undo: null,
});
