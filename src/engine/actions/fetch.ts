import { chmod, mkdir, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { isRepositoryAllowed } from '../../access/repositories.ts';
import { dropOwnLines, isSealed } from '../../docker/compose/release-files.ts';
import { markTrial } from '../../docker/compose/trial.ts';
import { exists, placeDeployment } from '../../docker/folder.ts';
import type { Git } from '../../git/git.ts';
import { removeGivenUp } from '../../git/put-away.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { type ActionOptions, percents } from './action.ts';
import { deployment, onNode } from './kind.ts';

/**
 * Copies the `.git` directory of another node's release into the new directory `into`. A peer of
 * version 0.1.0 sends the complete release. Fails if it is missing or the transfer is interrupted.
 */
export type TakeRelease = (
  node: string,
  release: { app: string; folder: string },
  into: string,
  options: ActionOptions,
) => Promise<void>;

interface FetchDeps {
  git: Git;
  takeRelease: TakeRelease;
  deployRoot: string;
}

const schema = z.object({
  ...deployment,
  kind: z.literal('fetch'),
  repo: z.string(),
  branch: z.string(),
  /** Empty: what the branch points to, which only git knows. */
  commit: z.string(),
  /** The node whose folder of the same name is taken; empty: git. */
  from: z.string(),
  /** Name of the folder that is taken there, where it is another one. */
  release: z.string().optional(),
  /** A release of a commit, and nodes that may have it: git is asked only if none does. */
  ran: z.object({ commit: z.string(), release: z.string(), nodes: z.array(z.string()) }).optional(),
  /** Of a tenant's app: what it may be made of, but for commits that have run. */
  bounds: z.object({ repositories: z.array(z.string()), ran: z.array(z.string()) }).optional(),
  /** Of a try-out: each host of the app that it is a copy of -> its own. */
  hosts: z.record(z.string(), z.string()).optional(),
});

type Fetch = z.output<typeof schema>;

export const fetchResult = z.object({
  commit: z.string(),
  /** The node whose release it is; not there: it was made anew, from git. */
  takenFrom: z.string().optional(),
  /** It has kept to `bounds`, which a peer of an older version does not know. */
  isBounded: z.boolean().optional(),
});

type Fetched = z.output<typeof fetchResult>;

/**
 * Puts a commit into its folder, from a node or git. Undo: removes it, but what the release has
 * written there. Result: `fetchResult`.
 */
export const fetch = onNode({
  schema,
  beforePlan: true,
  run: async (deps: FetchDeps, action, options): Promise<Fetched> => {
    const found = await obtained(deps, action, options);
    if (action.hosts) await markTrial(action.folder, action.hosts);
    return { ...found, ...(action.bounds && { isBounded: true }) };
  },

  undo: async ({ deployRoot }, { folder }, _result, { signal }) => {
    const left = await removeGivenUp(deployRoot, folder, signal);
    if (left === undefined) return [];
    const { place, mounted } = left;
    return [
      mounted === undefined
        ? `saved the files that the release wrote to its directory in ${place}`
        : `did not remove ${place}, because something is mounted in it. Run \`umount ${mounted.join(' ')}\``,
    ];
  },
});

async function obtained(deps: FetchDeps, action: Fetch, options: ActionOptions): Promise<Fetched> {
  // Whoever gives it has kept to the bounds.
  if (action.from !== '') return take(deps, action, options);
  const { repo, branch, folder, bounds } = action;
  const { signal, report } = options;
  const commit = action.commit || (await deps.git.resolve(repo, branch, { signal }));
  const taken = await takeRan(deps, { ...action, commit }, options);
  if (taken) return taken;
  const isBound = bounds !== undefined && !bounds.ran.includes(commit);
  const allows = isBound ? (url: string) => isRepositoryAllowed(url, bounds.repositories) : undefined;
  const wasThere = await isAt(deps.git, folder, commit);
  await deps.git.checkout(repo, branch, commit, folder, { signal, onLine: percents(report), allows });
  // What was there may run. In what is new such a file is the repository's, and no seal.
  if (!wasThere || !(await isSealed(folder))) await dropOwnLines(folder);
  return { commit };
}

/** From the first node that has a release of the commit; undefined: none has. */
async function takeRan(deps: FetchDeps, action: Fetch, options: ActionOptions): Promise<Fetched | undefined> {
  const { ran, commit } = action;
  if (ran?.commit !== commit) return undefined;
  for (const from of ran.nodes) {
    try {
      return { ...(await take(deps, { ...action, from, release: ran.release }, options)), takenFrom: from };
    } catch (thrown) {
      options.signal.throwIfAborted();
      options.report(-1, `cannot copy the release from ${from}: ${asCoveyError(thrown).message}`); // git has it, most likely
    }
  }
  return undefined;
}

/**
 * What git keeps of another node's release, and the folder made anew of that: what ran there may
 * have written into its own. Git holds all that comes against the commit.
 */
async function take(
  { git, takeRelease }: FetchDeps,
  { branch, commit, folder, from, release = basename(folder) }: Fetch,
  options: ActionOptions,
): Promise<Fetched> {
  if (commit === '')
    throw new CoveyError('invalid', `Cannot copy a release from ${from}: no commit was specified.`);
  if (await isAt(git, folder, commit)) return { commit };
  await placeDeployment(folder, async (staging) => {
    const own = join(staging, '.git');
    for (const each of [staging, own]) {
      await mkdir(each);
      await chmod(each, 0o755); // whatever is usual here: the folder is the same on every node
    }
    const given = join(own, 'given');
    await takeRelease(from, { app: options.mandate.app, folder: release }, given, options);
    // A peer of version 0.1.0 gives all of the folder.
    const whole = join(given, '.git');
    const kept = (await exists(whole)) ? whole : given;
    await git.restore(kept, { branch, commit }, staging, { signal: options.signal }).catch((thrown) => {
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
    await rm(given, { recursive: true });
    await dropOwnLines(staging);
  });
  return { commit };
}

async function isAt(git: Git, folder: string, commit: string): Promise<boolean> {
  try {
    return (await git.commitOf(folder)) === commit;
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'not-found') return false;
    throw thrown;
  }
}
