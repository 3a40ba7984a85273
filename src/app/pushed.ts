import { z } from 'zod';
import { COMMIT_HASH } from '../lib/input-rules.ts';
import { type ExistingApp, identify, namedAppSource, nameInAddress, normaliseRepo } from './identity.ts';
import { PUSHED_PREFIX, parseKeyValue } from './keys.ts';
import type { AppRecord } from './record.ts';

/**
 * The address of a repository that was pushed to the cluster itself. It names no server. With a
 * slash or a user, it would be an SSH address on a host named `covey`.
 */
const ADDRESS = /^covey:[a-z0-9][a-z0-9._-]{0,99}$/;

/** Whether the cluster stores the repository: a pushed branch, or the uploads of `covey up`. */
export const isPushedRepo = (repo: string): boolean =>
  ADDRESS.test(normaliseRepo(repo)) || nameInAddress(repo) !== undefined;

/** An app that `covey app push` created may be adopted. Its uploads must not replace its branch. */
const UPLOAD_SUFFIX = '+upload';

/** The same for a renamed app, whose name alone refers to its uploads. */
const BRANCH_SUFFIX = '+branch';

/** Returns the name under which the commits of an app are stored, in Consul and on the nodes. */
export function pushedNameOf(app: string, repo: string): string {
  const isDerivedName = app.includes('.');
  if (nameInAddress(repo) !== undefined) return isDerivedName ? `${app}${UPLOAD_SUFFIX}` : app;
  return isDerivedName ? app : `${app}${BRANCH_SUFFIX}`;
}

/** As `pushedNameOf`, for a repository and a branch. Their app may have been renamed. */
export function pushedNameOfSource(
  repo: string,
  branch: string,
  existing: readonly ExistingApp[] = [],
): string {
  const { name, repoUrl } = identify(repo, branch);
  const app = existing.find((each) => normaliseRepo(each.repoUrl) === repoUrl && each.branch === branch);
  return pushedNameOf(app?.name ?? name, repo);
}

/** Maps the names of an app's uploads and pushed branch to their names after a rename. */
export function pushedNamesOfRenamed(
  { from, to }: { from: string; to: string },
  repo: string,
): Record<string, string> {
  const repos = [namedAppSource(from).repo, ...(isPushedRepo(repo) ? [repo] : [])];
  return Object.fromEntries(repos.map((each) => [pushedNameOf(from, each), pushedNameOf(to, each)]));
}

export function appOfPushedName(name: string): string {
  const suffix = [UPLOAD_SUFFIX, BRANCH_SUFFIX].find((each) => name.endsWith(each));
  return suffix ? name.slice(0, -suffix.length) : name;
}

/** The value of `covey/pushed/APP`: a branch that was pushed to the cluster. */
const schema = z.object({
  /** The head of the branch. This value is authoritative, regardless of a node's copy. */
  commit: z.string().regex(COMMIT_HASH),
  /** The time of the last push, in unix milliseconds, and the user who pushed. */
  at: z.number(),
  by: z.string(),
  /** Set if a restricted deploy token has pushed. Any deploy of the commit is then restricted too. */
  restricted: z.boolean().optional(),
  /** The nodes that have the commit and all of its ancestors. */
  nodes: z.array(z.string()),
  /** The nodes that should have the commit until the app exists. */
  wanted: z.array(z.string()),
  /** Set for an upload. `running` is the upload that the app ran when this one arrived. */
  upload: z.object({ running: z.string().optional() }).optional(),
});

export type PushedBranch = z.output<typeof schema>;

/** @throws CoveyError `invalid` */
export function parsePushed(app: string, value: string): PushedBranch {
  const hint = `Run \`docker exec covey-consul consul kv delete ${PUSHED_PREFIX}${app}\` on a node, and then push again.`;
  return parseKeyValue(`${PUSHED_PREFIX}${app}`, value, schema, hint);
}

export const formatPushed = (pushed: PushedBranch): string => JSON.stringify(pushed);

/** How long a node retains a pushed branch that none of its apps needs. */
const SPARE_COPY_RETENTION_MS = 24 * 3_600_000;

/**
 * Whether a node must fetch (`take`) or delete (`drop`) its copy, and when, in unix milliseconds.
 */
type CopyTask = { what: 'take' | 'drop'; due: number } | undefined;

/**
 * Returns the next task for a node's copy of a pushed branch. The master and the slave must have a
 * copy, or the intended ones if the app does not exist yet. Once they do, other nodes may delete
 * theirs a day after the push.
 */
export function nextPushedCopyTask(
  pushed: PushedBranch,
  record: Pick<AppRecord, 'master' | 'slave'> | undefined,
  node: string,
  now: number,
): CopyTask {
  const spareUntil = pushed.at + SPARE_COPY_RETENTION_MS;
  const isNew = record === undefined && now < spareUntil;
  const holders = record ? [record.master, record.slave ?? ''] : isNew ? pushed.wanted : [];
  const has = pushed.nodes.includes(node);
  if (holders.includes(node)) {
    if (!has) return { what: 'take', due: pushed.at };
    return isNew ? { what: 'drop', due: spareUntil } : undefined;
  }
  const isSpare = holders.every((holder) => holder === '' || pushed.nodes.includes(holder));
  return has && isSpare ? { what: 'drop', due: spareUntil } : undefined;
}
