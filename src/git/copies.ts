import { mkdir, mkdtemp, readdir, rename, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import type { SimpleGit } from 'simple-git';
import { discard } from '../docker/folder.ts';
import { feed, outputOf, type RunOutcome, run } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { exists, syncFolder } from '../lib/files.ts';
import { gitConfigEnv } from '../lib/git-config.ts';
import { withOutput } from '../lib/output-block.ts';
import { runLocalGit } from './local.ts';
import { assertCommit } from './names.ts';

/** Folder below all releases, with a bare repository for each app that was pushed here. */
const PLACE = '.pushed';

/** What the packs of one of them take at most, in bytes. */
export const MOST = 1_000_000_000;

/** How the folders begin in which packs are until they are judged. */
const INCOMING = 'incoming-';

/** All objects that came are looked at, in milliseconds. */
const TIMEOUT = 10 * 60_000;

/** What comes of a branch. */
interface Coming {
  commit: string;
  /** The commit before, which has to be in its history; undefined: it may have another one. */
  after?: string | undefined;
}

/** The histories of pushed branches, as this node has them. One app's are changed one at a time. */
export interface Copies {
  /** The path of the repository. */
  of(app: string): string;
  /** Whether the commit is there, with all that is before it. */
  has(app: string, commit: string, signal: AbortSignal): Promise<boolean>;
  /** The newest commit; undefined: there is none. */
  newest(app: string, signal: AbortSignal): Promise<string | undefined>;
  /**
   * Adds a pack, as git makes it, by which the commit is whole; it is not read if that is there.
   * Errors: `refused` where it is too large, or has another history than is asked for, `invalid`
   * where something lacks. After each all is as before.
   */
  take(app: string, pack: AsyncIterable<Uint8Array>, coming: Coming, signal: AbortSignal): Promise<void>;
  /** The pack for who has `has` of it; empty: nothing. Errors: `not-found`. */
  give(app: string, commit: string, has: string, signal: AbortSignal): AsyncIterable<Uint8Array>;
  remove(app: string): Promise<void>;
}

/** Settings of whoever runs the peer do not count, and nothing is fetched. */
const ALONE = {
  GIT_CONFIG_GLOBAL: '/dev/null',
  GIT_CONFIG_NOSYSTEM: '1',
  GIT_ALLOW_PROTOCOL: 'none',
  ...gitConfigEnv({ 'core.hooksPath': '/dev/null', 'gc.autoDetach': 'false', 'gc.pruneExpire': 'now' }),
};

export function createCopies(root: string, { most = MOST } = {}): Copies {
  function of(app: string): string {
    if (/^[a-z0-9][\w.+-]*$/i.test(app)) return path.join(root, PLACE, app);
    throw new CoveyError('invalid', `${JSON.stringify(app)} is not a valid name for a pushed app.`);
  }

  const git = (
    app: string,
    args: readonly string[],
    { signal, accept = [0], env = {} }: { signal: AbortSignal; accept?: number[]; env?: Environment },
  ): Promise<RunOutcome> => {
    const label = `git ${args[0]}`;
    return run('git', args, {
      cwd: of(app),
      env: { ...ALONE, ...env },
      signal,
      accept,
      label,
      timeoutMs: TIMEOUT,
    });
  };

  const localGit = (
    app: string,
    label: string,
    command: (git: SimpleGit) => Promise<string>,
    { signal, accept = [0], env = {} }: { signal: AbortSignal; accept?: number[]; env?: Environment },
  ) =>
    runLocalGit(label, command, {
      cwd: of(app),
      env: { ...ALONE, ...env },
      signal,
      accept,
      timeoutMs: TIMEOUT,
    });

  /** Also returns false if either commit is missing. */
  async function isBefore(
    app: string,
    [earlier, later]: readonly [string, string],
    options: { signal: AbortSignal; env?: Environment },
  ): Promise<boolean> {
    const { exitCode } = await localGit(
      app,
      'git merge-base',
      (git) => git.raw(['merge-base', '--is-ancestor', earlier, later]),
      { ...options, accept: [0, 1, 128] },
    );
    return exitCode === 0;
  }

  async function has(app: string, commit: string, signal: AbortSignal): Promise<boolean> {
    assertCommit(commit);
    return (await exists(of(app))) && (await isBefore(app, [commit, 'HEAD'], { signal }));
  }

  async function newest(app: string, signal: AbortSignal): Promise<string | undefined> {
    if (!(await exists(of(app)))) return undefined;
    const { stdout } = await localGit(
      app,
      'git rev-parse',
      (git) => git.revparse(['--quiet', '--verify', 'HEAD']),
      { signal, accept: [0, 1, 128] },
    );
    return stdout || undefined;
  }

  async function* bounded(app: string, pack: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let size = await sizeOf(path.join(of(app), 'objects', 'pack'));
    for await (const chunk of pack) {
      size += chunk.length;
      if (size > most) throw tooLarge(most);
      yield chunk;
    }
  }

  return {
    of,
    has,
    newest,
    take: async (app, pack, { commit, after }, signal) => {
      const folder = of(app);
      if (await has(app, commit, signal)) {
        if (after !== undefined && !(await isBefore(app, [after, commit], { signal })))
          throw notContained(after);
        return;
      }
      await mkdir(folder, { recursive: true });
      const format = `--object-format=${commit.length === 40 ? 'sha1' : 'sha256'}`;
      const init = ['init', '--quiet', '--bare', '--template=', format, '--initial-branch=pushed'];
      await git(app, init, { signal });
      const last = await newest(app, signal);
      // What a crash has left.
      for (const name of await readdir(folder))
        if (name.startsWith(INCOMING)) await rm(path.join(folder, name), { recursive: true });
      // Seen by nobody until it is judged, as git does it itself.
      const incoming = await mkdtemp(path.join(folder, INCOMING));
      const env = {
        GIT_OBJECT_DIRECTORY: incoming,
        GIT_ALTERNATE_OBJECT_DIRECTORIES: path.join(folder, 'objects'),
      };
      try {
        await mkdir(path.join(incoming, 'pack'));
        const about = {
          signal,
          label: 'git index-pack',
          cwd: folder,
          env: { ...ALONE, ...env },
          knowsEnd: true,
        };
        await feed('git', ['index-pack', '--stdin', '--fix-thin'], bounded(app, pack), about);
        const all = ['rev-list', '--objects', '--quiet', `${commit}^{commit}`, '--not', '--all'];
        const { exitCode, stderr } = await git(app, all, { signal, env, accept: [0, 1, 128] });
        if (exitCode !== 0)
          throw new CoveyError(
            'invalid',
            withOutput(`The received pack is missing objects of commit ${commit}.`, stderr),
            {
              hint: 'If your clone is shallow, run `git fetch --unshallow` and push again.',
            },
          );
        if (after !== undefined && !(await isBefore(app, [after, commit], { signal, env })))
          throw notContained(after);
        await moveIn(path.join(incoming, 'pack'), path.join(folder, 'objects', 'pack'));
      } finally {
        await rm(incoming, { recursive: true, force: true });
      }
      await localGit(app, 'git update-ref', (git) => git.raw(['update-ref', 'HEAD', commit]), { signal });
      const isReplaced = last !== undefined && !(await isBefore(app, [last, commit], { signal }));
      // What no commit needs any more would count as part of it for ever.
      await git(app, ['gc', '--quiet', ...(isReplaced ? [] : ['--auto'])], { signal });
    },
    give: async function* (app, commit, theirs, signal) {
      if (!(await has(app, commit, signal)))
        throw new CoveyError('not-found', `This node does not have commit ${commit} of ${app}.`);
      const known = theirs !== '' && (await has(app, theirs, signal));
      yield* packOf(commit, known ? theirs : '', { cwd: of(app), env: ALONE, signal });
    },
    remove: (app) => discard(root, of(app)),
  };
}

type Environment = Readonly<Record<string, string>>;

const packOf = (commit: string, has: string, where: { cwd: string; env: Environment; signal: AbortSignal }) =>
  outputOf('git', ['pack-objects', '--revs', '--stdout', '--thin', '--delta-base-offset', '--quiet'], {
    ...where,
    label: 'git pack-objects',
    input: `${commit}\n${has === '' ? '' : `^${has}\n`}`,
  });

const tooLarge = (most: number) =>
  new CoveyError('refused', `The pushed branch and its history exceed the limit of ${most / 1_000_000} MB.`, {
    hint: 'Store large files in a volume, or deploy from a git server with `covey deploy URL BRANCH`.',
  });

const notContained = (commit: string) =>
  new CoveyError('refused', `The branch does not contain the previously pushed commit ${commit}.`, {
    hint: 'Merge that commit first, or run `covey push --force` to overwrite the previously pushed commits.',
  });

/** A pack counts as soon as its index is there, so that comes last. */
async function moveIn(from: string, to: string): Promise<void> {
  await mkdir(to, { recursive: true });
  const names = await readdir(from);
  for (const name of names.toSorted((a, b) => Number(a.endsWith('.idx')) - Number(b.endsWith('.idx'))))
    await rename(path.join(from, name), path.join(to, name));
  await syncFolder(to);
}

async function sizeOf(folder: string): Promise<number> {
  const sizes = (await readdir(folder)).map(async (name) => (await stat(path.join(folder, name))).size);
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}
