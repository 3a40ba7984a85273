import { chmod, mkdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { isRepositoryAllowed, withoutUrlCredentials } from '../../access/repositories.ts';
import { namedAppSource } from '../../app/identity.ts';
import { releaseSettingsSchema } from '../../app/settings/settings.ts';
import { markAsPreview } from '../../docker/compose/preview.ts';
import { isPinnedRelease, unpinRelease } from '../../docker/compose/release-files.ts';
import { writeReleaseSettings } from '../../docker/compose/release-settings.ts';
import { removeAbandonedRelease } from '../../docker/release-cleanup.ts';
import type { Git } from '../../git/git.ts';
import { asCoveyError, CoveyError, ignoreCode } from '../../lib/errors.ts';
import { createReleaseDir } from '../../lib/release-dirs.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { type ActionOptions, createGitProgressReporter } from './action.ts';
import { defineNodeStep, releaseLocationFields } from './kind.ts';

/**
 * Copies the `.git` directory of another node's release into the new directory `into`. Fails if it is
 * missing or the transfer is interrupted.
 */
export type CopyReleaseFromNode = (
  node: string,
  release: { app: string; folder: string },
  into: string,
  options: ActionOptions,
) => Promise<void>;

interface FetchDeps {
  git: Git;
  copyReleaseFromNode: CopyReleaseFromNode;
  deployRoot: string;
}

const schema = z.object({
  ...releaseLocationFields,
  kind: z.literal('fetch'),
  repo: z.string(),
  branch: z.string(),
  /** Empty means the branch's current commit, which is looked up in the repository. */
  commit: z.string(),
  /** The node to copy the release from. Empty means that it is fetched from the repository. */
  from: z.string(),
  /** The name of the release's directory on that node, if it differs from the name here. */
  release: z.string().optional(),
  /** An earlier release of a commit and the nodes that may have it. They are tried before git. */
  ran: z.object({ commit: z.string(), release: z.string(), nodes: z.array(z.string()) }).optional(),
  /** For a tenant's app: the allowed repositories, and the commits that have run and are exempt. */
  bounds: z.object({ repositories: z.array(z.string()), ran: z.array(z.string()) }).optional(),
  /** If set, the only submodules and Git LFS servers that may be fetched, as URLs without credentials. */
  references: z.array(z.string()).optional(),
  /** For a preview: each host of the original app -> the preview's host. */
  hosts: z.record(z.string(), z.string()).optional(),
  /** For a preview: it gets no outbound network. */
  offline: z.boolean().optional(),
  /** The preview is a kept rehearsal, so it gets the compose keys that the tested copy had. */
  isRehearsal: z.boolean().optional(),
  /** For an app with settings: the settings of this release. */
  settings: releaseSettingsSchema.optional(),
});

export type FetchAction = z.output<typeof schema>;

export const fetchResult = z.object({
  commit: z.string(),
  /** The node from which the release in `ran` was copied. Absent if that release was not used. */
  takenFrom: z.string().optional(),
});

type FetchResult = z.output<typeof fetchResult>;

/**
 * Fetches a commit into a release directory, from another node or from the repository. Undo:
 * removes the directory, but saves the files that the release wrote there. Result: `fetchResult`.
 */
export const fetchStep = defineNodeStep({
  schema,
  beforePlan: true,
  run: async (deps: FetchDeps, action, options): Promise<FetchResult> => {
    const fetched = await fetchRelease(deps, withUploadAddress(action), options);
    if (action.hosts) await markAsPreview(action.folder, action.hosts, action);
    if (action.settings) await writeReleaseSettings(action.folder, action.settings);
    return fetched;
  },

  undo: async ({ deployRoot }, { folder }, _result, { signal }) => {
    const leftovers = await removeAbandonedRelease(deployRoot, folder, signal);
    if (leftovers === undefined) return [];
    const { place, mounted } = leftovers;
    return [
      mounted === undefined
        ? `saved the files that the release wrote to its directory in ${place}`
        : `did not remove ${place}, because something is mounted in it. Run \`umount ${mounted.map(shellQuote).join(' ')}\``,
    ];
  },
});

/**
 * An adopted app keeps the repository in its record, but its uploads have their own address. The
 * action of a preview has the address of its original's uploads already.
 */
function withUploadAddress(action: FetchAction): FetchAction {
  const { settings: release, hosts } = action;
  if (hosts || release?.settings.source?.kind !== 'upload') return action;
  return { ...action, ...namedAppSource(release.app) };
}

async function fetchRelease(
  deps: FetchDeps,
  action: FetchAction,
  options: ActionOptions,
): Promise<FetchResult> {
  // The source node has already enforced `bounds`.
  if (action.from !== '') return copyFromNode(deps, action, options);
  const { repo, branch, folder, bounds, references } = action;
  const { signal, report } = options;
  const commit = action.commit || (await deps.git.resolve(repo, branch, { signal }));
  const copied = await copyEarlierRelease(deps, { ...action, commit }, options);
  if (copied) return copied;
  const isRestricted = bounds !== undefined && !bounds.ran.includes(commit);
  const allows = isRestricted
    ? (url: string) => isRepositoryAllowed(url, bounds.repositories)
    : references && ((url: string) => url === repo || references.includes(withoutUrlCredentials(url)));
  const wasCheckedOut = await isCheckedOutAt(deps.git, folder, commit);
  await deps.git.checkout(repo, branch, commit, folder, {
    signal,
    onLine: createGitProgressReporter(report),
    allows,
  });
  // An existing pinned release may be running. In a new checkout, a pinned file can only come from
  // the repository, and must not be trusted.
  if (!wasCheckedOut || !(await isPinnedRelease(folder))) await unpinRelease(folder);
  return { commit };
}

/** Copies the commit's release from the first node that has it. Returns undefined if none does. */
async function copyEarlierRelease(
  deps: FetchDeps,
  action: FetchAction,
  options: ActionOptions,
): Promise<FetchResult | undefined> {
  const { ran, commit } = action;
  if (ran?.commit !== commit) return undefined;
  for (const from of ran.nodes) {
    try {
      return {
        ...(await copyFromNode(deps, { ...action, from, release: ran.release }, options)),
        takenFrom: from,
      };
    } catch (thrown) {
      options.signal.throwIfAborted();
      // The repository probably still has the commit.
      options.report(`cannot copy the release from ${from}: ${asCoveyError(thrown).message}`);
    }
  }
  return undefined;
}

/**
 * Copies the git data of another node's release and recreates the directory from it, because the
 * app may have written to the original. git verifies the received data against the commit.
 */
async function copyFromNode(
  { git, copyReleaseFromNode }: FetchDeps,
  { branch, commit, folder, from, release = basename(folder) }: FetchAction,
  options: ActionOptions,
): Promise<FetchResult> {
  if (commit === '')
    throw new CoveyError('invalid', `Cannot copy a release from ${from}: no commit was specified.`);
  if (await isCheckedOutAt(git, folder, commit)) return { commit };
  await createReleaseDir(folder, async (staging) => {
    const gitDir = join(staging, '.git');
    for (const each of [staging, gitDir]) {
      await mkdir(each);
      await chmod(each, 0o755); // Override the umask, so that the directory is the same on every node.
    }
    const received = join(gitDir, 'given');
    await copyReleaseFromNode(from, { app: options.mandate.app, folder: release }, received, options);
    await git.restore(received, { branch, commit }, staging, { signal: options.signal }).catch((thrown) => {
      const cause = asCoveyError(thrown);
      if (cause.code !== 'not-found') throw cause;
      throw new CoveyError(
        'failed',
        `Release ${release} on ${from} does not contain the complete commit ${commit}.`,
        {
          cause,
        },
      );
    });
    await rm(received, { recursive: true });
    await unpinRelease(staging);
  });
  return { commit };
}

async function isCheckedOutAt(git: Git, releaseDir: string, commit: string): Promise<boolean> {
  return (await git.commitOf(releaseDir).catch(ignoreCode('not-found'))) === commit;
}
