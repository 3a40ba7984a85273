import { mkdir, mkdtemp, readdir, rename, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { formatSize } from '../lib/bytes.ts';
import {
  type CommandOptions,
  type CommandResult,
  feedCommand,
  runCommand,
  streamCommandOutput,
} from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { ifExists, pathExists, readIfExists, syncPath } from '../lib/files.ts';
import { gitConfigEnv } from '../lib/git-config.ts';
import { withOutput } from '../lib/output-block.ts';
import { removeDirAtomically } from '../lib/release-dirs.ts';
import { runLocalGit } from './local.ts';
import { assertCommit } from './names.ts';
import {
  findEmptyFiles,
  INITIAL_FILES,
  initRepository,
  removeStaleLocks,
  repairOnce,
  SYNC_ALL,
} from './power-cuts.ts';

/** The directory in the releases root that has a bare repository for each pushed app. */
const PUSHED_DIRECTORY = '.pushed';

/** The limit for the total size of one repository's packs. */
export const MAX_PUSHED_BYTES = 1_000_000_000;

/** The name prefix of the directories that contain packs until they are validated. */
const INCOMING_PREFIX = 'incoming-';

/** The ref of the latest commit, to which HEAD points. */
const PUSHED_REF = 'refs/heads/pushed';

/** The ref that retains the upload that an app runs, after a later upload has replaced it. */
const RETAINED_REF = 'refs/heads/retained';

/** The timeout is long because git checks every received object. */
const GIT_TIMEOUT_MS = 10 * 60_000;

/** All objects are in packs, so this has the effect of `git gc`, with a third of its processes. */
const DROP_UNREACHABLE = ['repack', '-a', '-d', '-n', '--quiet', '--no-write-bitmap-index'];

/** The update of a pushed branch. */
export interface BranchUpdate {
  commit: string;
  /** The previous commit, which must be an ancestor. If undefined, the history may be replaced. */
  after?: string | undefined;
  /**
   * Set for an upload. `running` is an earlier upload that stays in the repository if it is there.
   */
  upload?: { running?: string | undefined } | undefined;
}

/** This node's repositories of pushed branches. Changes to one app's must not run concurrently. */
export interface PushedRepositories {
  /** Returns the path of the app's repository. */
  pathOf(app: string): string;
  /** Whether the repository has the commit with its complete history. */
  has(app: string, commit: string, signal: AbortSignal): Promise<boolean>;
  /** Returns the latest commit, or undefined if there is none. */
  latestCommit(app: string, signal: AbortSignal): Promise<string | undefined>;
  /** Returns the IDs of all objects that a pack for this repository may omit. */
  listObjects(app: string, signal: AbortSignal): Promise<string[]>;
  /**
   * Adds a git pack that completes the commit. The pack is not read if the commit already exists.
   * After an error, the repository is unchanged.
   * Errors: `refused` if the pack is too large or the history lacks `after`, `invalid` if objects
   * are missing.
   */
  receivePack(
    app: string,
    pack: AsyncIterable<Uint8Array>,
    update: BranchUpdate,
    signal: AbortSignal,
  ): Promise<void>;
  /**
   * Streams the pack that a receiver with the commit `base` needs to complete `commit`. An empty
   * `base` means that the receiver has nothing. Errors: `not-found`.
   */
  sendPack(app: string, commit: string, base: string, signal: AbortSignal): AsyncIterable<Uint8Array>;
  remove(app: string): Promise<void>;
}

/** Ignores the git configuration of the user who runs the peer, and disables all transports. */
const ISOLATED_ENV = {
  GIT_CONFIG_GLOBAL: '/dev/null',
  GIT_CONFIG_NOSYSTEM: '1',
  GIT_ALLOW_PROTOCOL: 'none',
  // A commit graph from an earlier `git gc` may list commits that have been dropped since.
  ...gitConfigEnv({
    'core.commitGraph': 'false',
    ...SYNC_ALL,
    'core.hooksPath': '/dev/null',
    'gc.autoDetach': 'false',
    'gc.pruneExpire': 'now',
  }),
};

export function createPushedRepositories(
  root: string,
  { maxBytes = MAX_PUSHED_BYTES }: { maxBytes?: number } = {},
): PushedRepositories {
  function pathOf(app: string): string {
    if (/^[a-z0-9][\w.+-]*$/i.test(app)) return path.join(root, PUSHED_DIRECTORY, app);
    throw new CoveyError('invalid', `${JSON.stringify(app)} is not a valid name for a pushed app.`);
  }

  const git = (
    app: string,
    args: readonly string[],
    { env = {}, ...options }: Pick<CommandOptions, 'accept' | 'env' | 'input'> & { signal: AbortSignal },
  ): Promise<CommandResult> => {
    const label = `git ${args[0]}`;
    return runCommand('git', args, {
      ...options,
      cwd: pathOf(app),
      env: { ...ISOLATED_ENV, ...env },
      label,
      timeoutMs: GIT_TIMEOUT_MS,
    });
  };

  /** Also returns false if either commit is missing. */
  async function isAncestor(
    app: string,
    [earlier, later]: readonly [string, string],
    options: Pick<CommandOptions, 'env'> & { signal: AbortSignal },
  ): Promise<boolean> {
    const args = ['merge-base', '--is-ancestor', earlier, later];
    const { exitCode } = await git(app, args, { ...options, accept: [0, 1, 128] });
    return exitCode === 0;
  }

  /**
   * Reads a ref without a git process, of which one upload would need dozens. Returns undefined if the
   * ref is missing, or if `git gc` has packed it.
   */
  const readLooseRef = async (app: string, ref: string): Promise<string | undefined> =>
    /^[0-9a-f]{40,64}$/m.exec((await readIfExists(path.join(pathOf(app), ref))) ?? '')?.[0];

  const init = (app: string, objectId: string, signal: AbortSignal): Promise<void> =>
    initRepository(pathOf(app), objectId, (args) =>
      git(app, [...args, '--initial-branch=pushed'], { signal }),
    );

  /**
   * Removes the files that a power cut has left empty, and writes a lost HEAD or config again. The packs
   * stay, because they may be the only copy. If a ref is lost, the node receives its commits again.
   */
  const repair = repairOnce(async (app) => {
    const dir = pathOf(app);
    for (const file of await findEmptyFiles(dir)) await rm(file);
    const packs = (await ifExists(readdir(path.join(dir, 'objects', 'pack')))) ?? [];
    const packId = /pack-([0-9a-f]+)\.pack/.exec(packs.join(' '))?.[1];
    const found = await Promise.all(INITIAL_FILES.map((name) => pathExists(path.join(dir, name))));
    if (packId === undefined || found.every(Boolean)) return;
    await removeStaleLocks(dir);
    await init(app, packId, AbortSignal.timeout(GIT_TIMEOUT_MS));
  });

  async function exists(app: string): Promise<boolean> {
    await repair(app);
    return pathExists(path.join(pathOf(app), 'HEAD'));
  }

  async function removeCrashLeftovers(app: string): Promise<void> {
    const dir = pathOf(app);
    const incoming = ((await ifExists(readdir(dir))) ?? []).filter((name) =>
      name.startsWith(INCOMING_PREFIX),
    );
    for (const name of incoming) await rm(path.join(dir, name), { recursive: true, force: true });
    await removeStaleLocks(dir);
  }

  async function has(app: string, commit: string, signal: AbortSignal): Promise<boolean> {
    assertCommit(commit);
    if (!(await exists(app))) return false;
    for (const ref of [PUSHED_REF, RETAINED_REF]) if ((await readLooseRef(app, ref)) === commit) return true;
    // Git exits with 129 if the commit is missing.
    const options = { signal, accept: [0, 128, 129] };
    return (await git(app, ['for-each-ref', `--contains=${commit}`], options)).stdout !== '';
  }

  async function latestCommit(app: string, signal: AbortSignal): Promise<string | undefined> {
    if (!(await exists(app))) return undefined;
    const loose = await readLooseRef(app, PUSHED_REF);
    if (loose !== undefined) return loose;
    const { stdout } = await runLocalGit(
      'git rev-parse',
      (git) => git.revparse(['--quiet', '--verify', 'HEAD']),
      { cwd: pathOf(app), env: ISOLATED_ENV, signal, accept: [0, 1, 128], timeoutMs: GIT_TIMEOUT_MS },
    );
    return stdout || undefined;
  }

  async function* limitSize(
    app: string,
    pack: AsyncIterable<Uint8Array>,
    limit: number,
  ): AsyncGenerator<Uint8Array> {
    let size = await sizeOf(path.join(pathOf(app), 'objects', 'pack'));
    for await (const chunk of pack) {
      size += chunk.length;
      if (size > limit) throw tooLarge(limit);
      yield chunk;
    }
  }

  return {
    pathOf,
    has,
    latestCommit,
    listObjects: async (app, signal) => {
      if ((await latestCommit(app, signal)) === undefined) return [];
      const { stdout } = await git(app, ['rev-list', '--objects', '--no-object-names', '--all'], { signal });
      return stdout.split('\n');
    },
    receivePack: async (app, pack, { commit, after, upload }, signal) => {
      const dir = pathOf(app);
      if (await has(app, commit, signal)) {
        if (after !== undefined && !(await isAncestor(app, [after, commit], { signal })))
          throw notContained(after);
        return;
      }
      await removeCrashLeftovers(app);
      const isReady = (await exists(app)) && (await readLooseRef(app, PUSHED_REF))?.length === commit.length;
      if (!isReady) await init(app, commit, signal);
      const previous = await latestCommit(app, signal);
      // Quarantine the objects until they are validated, as git itself does.
      const incoming = await mkdtemp(path.join(dir, INCOMING_PREFIX));
      const env = {
        GIT_OBJECT_DIRECTORY: incoming,
        GIT_ALTERNATE_OBJECT_DIRECTORIES: path.join(dir, 'objects'),
      };
      try {
        await mkdir(path.join(incoming, 'pack'));
        const feedOptions = {
          signal,
          label: 'git index-pack',
          cwd: dir,
          env: { ...ISOLATED_ENV, ...env },
          isSelfDelimiting: true,
        };
        // The running upload, the latest one and the new one are all stored for a moment.
        const limited = limitSize(app, pack, upload ? 2 * maxBytes : maxBytes);
        await feedCommand('git', ['index-pack', '--stdin', '--fix-thin'], limited, feedOptions);
        const listObjects = ['rev-list', '--objects', '--quiet', `${commit}^{commit}`, '--not', '--all'];
        const { exitCode, stderr } = await git(app, listObjects, { signal, env, accept: [0, 1, 128] });
        if (exitCode !== 0)
          throw new CoveyError(
            'invalid',
            withOutput(`The received pack is missing objects of commit ${commit}.`, stderr),
            {
              hint: 'If your clone is shallow, run `git fetch --unshallow` and push again.',
            },
          );
        if (after !== undefined && !(await isAncestor(app, [after, commit], { signal, env })))
          throw notContained(after);
        await movePacks(path.join(incoming, 'pack'), path.join(dir, 'objects', 'pack'));
      } finally {
        await rm(incoming, { recursive: true, force: true });
      }
      const updates = [`update HEAD ${commit}`];
      if (upload) {
        const { running } = upload;
        const isRetained = running !== undefined && (await has(app, running, signal));
        updates.unshift(isRetained ? `update ${RETAINED_REF} ${running}` : `delete ${RETAINED_REF}`);
      }
      await git(app, ['update-ref', '--stdin'], { signal, input: `${updates.join('\n')}\n` });
      // A power cut must not bring back a ref whose objects have been dropped.
      await ifExists(syncPath(path.join(dir, path.dirname(PUSHED_REF))));
      // An upload has no parent.
      const isReplaced =
        previous !== undefined &&
        (upload !== undefined || !(await isAncestor(app, [previous, commit], { signal })));
      // After a forced push, unreachable objects would count toward the size limit forever.
      await git(app, isReplaced ? DROP_UNREACHABLE : ['gc', '--quiet', '--auto'], { signal });
    },
    sendPack: async function* (app, commit, base, signal) {
      if (!(await has(app, commit, signal)))
        throw new CoveyError('not-found', `This node does not have commit ${commit} of ${app}.`);
      const hasBase = base !== '' && (await has(app, base, signal));
      const args = ['pack-objects', '--revs', '--stdout', '--thin', '--delta-base-offset', '--quiet'];
      // Git omits the files of `base` only if it is an ancestor, which an upload never is.
      const input = `${commit}\n${hasBase ? `^${base}\n^${base}^{tree}\n` : ''}`;
      const options = { cwd: pathOf(app), env: ISOLATED_ENV, signal, label: 'git pack-objects', input };
      yield* streamCommandOutput('git', args, options);
    },
    remove: (app) => removeDirAtomically(root, pathOf(app)),
  };
}

const tooLarge = (maxBytes: number) =>
  new CoveyError(
    'refused',
    `The pushed branch and its history exceed the limit of ${formatSize(maxBytes)}.`,
    {
      hint: 'Store large files in a volume, or deploy from a git server with `covey app deploy URL BRANCH`.',
    },
  );

const notContained = (commit: string) =>
  new CoveyError('refused', `The branch does not contain the previously pushed commit ${commit}.`, {
    hint: 'Merge that commit first, or run `covey app push --force` to overwrite the previously pushed commits.',
  });

/** Moves pack files. Git uses a pack as soon as its index exists, so the index is moved last. */
async function movePacks(from: string, to: string): Promise<void> {
  await mkdir(to, { recursive: true });
  const names = await readdir(from);
  for (const name of names.toSorted((a, b) => Number(a.endsWith('.idx')) - Number(b.endsWith('.idx'))))
    await rename(path.join(from, name), path.join(to, name));
  await syncPath(to);
}

async function sizeOf(dir: string): Promise<number> {
  const sizes = (await readdir(dir)).map(async (name) => (await stat(path.join(dir, name))).size);
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}
