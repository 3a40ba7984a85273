import { chmod, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import type { RunOptions } from '../lib/command.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { exists } from '../lib/files.ts';
import { assertAllowed, assertLfsAllowed } from './allowed.ts';
import { type CallGit, type CallOptions, type Fetched, unreadable } from './call.ts';
import { fetchLfs, keepLfs, withoutLfs } from './lfs.ts';
import { redactUrl } from './names.ts';

interface Source {
  url: string;
  commit: string;
  /** The branch or tag of an app. A submodule has none: it is known by its commit. */
  branch?: string;
  /** What errors call the repository. */
  name: string;
  /** The path of a repository on this node that is read in the place of `url`. */
  copy?: string;
  /** The path of a release's kept `.git`, submodules included, where `url` is that. */
  kept?: string;
}

/** What stays is made with git's defaults, not the operator's; logs would have times. */
const AS_EVERYWHERE = {
  env: { GIT_CONFIG_GLOBAL: '/dev/null', GIT_CONFIG_NOSYSTEM: '1' },
  config: {
    'core.logAllRefUpdates': 'false',
    // The files lie beside it unpacked, so this costs less time than room.
    'pack.compression': '0',
    'pack.writeReverseIndex': 'false',
  },
} as const;

/** Below `.git`, until a release is whole. */
const SCRATCH = 'fetched';

/**
 * Puts a commit with submodules and Git LFS files into the new folder `dir`. It is made of the
 * commit, its tags and the branch's name alone: the same bytes and modes everywhere, so that a
 * Dockerfile's `COPY . .` comes from the cache. Files have the time of the fetch: what an app made
 * of an older release, and keeps in a volume, has to look older. Errors: `unavailable`,
 * `not-found`, naming the submodule; `denied` for one that `allows` refuses.
 */
export async function fetchTree(
  git: CallGit,
  { repo, ...from }: Pick<Source, 'commit' | 'copy' | 'kept'> & { repo: string; branch: string },
  dir: string,
  {
    onLine,
    allows,
    ...bounds
  }: Pick<RunOptions, 'signal' | 'onLine'> & {
    timeoutMs: number;
    allows?: ((url: string) => boolean) | undefined;
  },
): Promise<void> {
  const call = (args: readonly string[], options: CallOptions) => git(args, { ...options, ...bounds });

  async function fetchRepository(source: Source, below: string): Promise<void> {
    const { url, commit, branch = 'master', copy } = source;
    const into = path.join(dir, below);
    const format = `--object-format=${commit.length === 40 ? 'sha1' : 'sha256'}`;
    const init = ['init', '--quiet', '--template=', format, `--initial-branch=${branch}`];
    await call([...init, '--', into], AS_EVERYWHERE);
    const own = path.join(into, '.git');
    // Git works in a repository of its own, which also gets URLs with passwords, and times.
    const scratch = path.join(own, SCRATCH);
    const inScratch =
      (objects: string): Fetched =>
      (args, options = {}) =>
        call(args, {
          ...options,
          cwd: into,
          env: {
            ...options.env,
            GIT_DIR: scratch,
            GIT_WORK_TREE: into,
            GIT_OBJECT_DIRECTORY: objects,
            // Of a submodule the same would read whatever its repository names on this node.
            ...(copy !== undefined && { GIT_ALLOW_PROTOCOL: 'file' }),
          },
          config: {
            ...(copy !== undefined && { [`url.${pathToFileURL(copy).href}.insteadOf`]: url }),
            'remote.origin.url': url,
            'checkout.workers': '0',
            ...withoutLfs,
            // An address that is allowed could lead to one that is not.
            ...(allows && source.branch === undefined && { 'http.followRedirects': 'false' }),
            ...options.config,
          },
        });
    const fetched = inScratch(path.join(scratch, 'objects'));
    const whatStays: Fetched = (args, options) => call(args, { ...AS_EVERYWHERE, ...options, cwd: into });
    await fetched(init);
    onLine?.(`Cloning into ${below || path.basename(dir)}`);
    await fetchCommit(fetched, source, onLine).catch((thrown) => {
      throw unreadable(source.name, thrown);
    });
    await keep(source, fetched, whatStays, own);
    // Read from what is kept, since that is not packed.
    const laidOut = inScratch(path.join(own, 'objects'));
    await laidOut(['update-ref', '--no-deref', 'HEAD', commit]);
    await laidOut(['read-tree', '-u', '--reset', commit]);
    if (allows) await assertLfsAllowed(laidOut, commit, allows);
    await fetchLfs((args, config = {}) => laidOut(args, { config }), into, source.name);
    await keepLfs(scratch, own);
    if (await exists(path.join(into, '.gitmodules'))) {
      const submodules = await submodulesOf(laidOut, source);
      const beside = submodules.find((each) => copy !== undefined && each.url.startsWith('covey:'));
      if (beside)
        throw new CoveyError(
          'invalid',
          `The submodule ${beside.place} has a relative URL, which cannot be resolved for a pushed app.`,
          {
            hint: 'Use an absolute URL in .gitmodules, or commit the files of the submodule to the repository.',
          },
        );
      if (allows) {
        const named = submodules.map(({ url, place }) => ({
          url,
          text: place,
          what: `the submodule ${place} from`,
        }));
        await assertAllowed(laidOut, { commit, file: '.gitmodules', named, allows });
      }
      for (const { place, ...submodule } of submodules)
        await fetchRepository(submodule, path.join(below, place));
      await whatStays(['config', 'submodule.active', '.']);
    }
    await rm(scratch, { recursive: true });
  }

  const name = `the repository ${redactUrl(repo)}`;
  await fetchRepository({ ...from, url: repo, name }, '');
  // Where git has them itself: .dockerignore and web servers know no `.git` in submodules.
  if (await exists(path.join(dir, '.gitmodules')))
    await call(['submodule', 'absorbgitdirs'], { ...AS_EVERYWHERE, cwd: dir });
}

/** What servers say of a commit that they may have, and do not give by its name. */
const NOT_BY_NAME = /unadvertised object|not our ref|want \S+ not valid|couldn't find remote ref/;

/**
 * Gets the commit by its name, if the server lets us. By git's first protocol, which Debian's sshd
 * and most web servers fall back to, it gives only heads of branches and tags: then ever more of
 * the history is searched.
 */
async function fetchCommit(
  fetched: Fetched,
  { url, commit, branch, name }: Source,
  onLine: RunOptions['onLine'],
): Promise<void> {
  const wanted = [`+${commit}:refs/fetched/wanted`];
  const all = ['+refs/heads/*:refs/fetched/*', '+refs/tags/*:refs/tags/*'];
  const near = branch === undefined ? all : [`+${branch}:refs/fetched/tip`];
  const whole = '--depth=2147483647'; // git's own number for "all of it"
  const first = ['--depth=1', 'origin', ...wanted];
  const attempts = [
    first,
    ['--depth=50', 'origin', ...near],
    [whole, 'origin', ...near],
    [whole, 'origin', ...all],
  ];
  const load = (what: readonly string[]) =>
    fetched(['fetch', '--progress', '--no-write-fetch-head', '--no-auto-maintenance', ...what], { onLine });
  for (let next = attempts.shift(); next !== undefined; next = attempts.shift()) {
    let hasTags = false;
    try {
      await load(next);
      hasTags = next === first;
    } catch (thrown) {
      const { message } = asCoveyError(thrown);
      // A web server with plain files gives whole histories only, but that of any commit.
      if (message.includes('does not support shallow')) attempts.splice(0, 9, ['origin', ...wanted]);
      else if (!NOT_BY_NAME.test(message) && !message.includes(`Unable to find ${commit}`)) throw thrown;
    }
    const found = await fetched(['cat-file', '-e', `${commit}^{commit}`], { accept: [0, 1, 128] });
    if (found.exitCode !== 0) continue;
    // Tags come along with a commit that was asked for by name, but not in the other ways.
    if (!hasTags) {
      const { stdout } = await fetched(['ls-remote', 'origin', 'refs/tags/*']);
      const own = stdout.split('\n').filter((line) => line.startsWith(commit));
      const tags = own.map((line) => line.replace(/^\S+\s+(.*?)(\^\{\})?$/, '+$1:$1'));
      if (tags.length > 0) await load(['origin', ...tags]);
    }
    return;
  }
  throw branch === undefined
    ? new CoveyError('not-found', `Commit ${commit} does not exist in ${name}.`, {
        hint: 'Push that commit to the submodule, or point the parent repository at another commit.',
      })
    : new CoveyError('not-found', `${redactUrl(url)} no longer has commit ${commit} of ${branch}.`, {
        hint: 'Deploy again to use the current commit of the branch, whose history was rewritten.',
      });
}

/** The submodules of a repository with their places. Errors: `invalid` where one has no URL. */
async function submodulesOf(
  fetched: Fetched,
  { name, commit, kept }: Source,
): Promise<(Source & { place: string })[]> {
  try {
    await fetched(['submodule', 'init']); // finds the URLs that are relative to the repository's own
  } catch (thrown) {
    const error = asCoveyError(thrown);
    if (error.code !== 'failed') throw error;
    throw new CoveyError(
      'invalid',
      `The .gitmodules file of ${name} does not list all submodules: ${error.message}`,
      {
        cause: error,
        hint: 'Add the missing submodule with `git submodule add`, or remove its directory from the index with `git rm --cached`.',
      },
    );
  }
  const read = async (file: string) => {
    const args = ['config', '--null', file, '--get-regexp', '^submodule\\.'];
    const { stdout } = await fetched(args, { accept: [0, 1] }); // 1: there is none
    return new Map(stdout.split('\0').map((entry) => entry.split(/\n(.*)/s) as [string, string]));
  };
  const [given, known] = [await read(`--blob=${commit}:.gitmodules`), await read('--local')];
  const { stdout } = await fetched(['ls-files', '--stage', '-z']);
  return stdout.split('\0').flatMap((entry) => {
    const [, wanted, place] = /^160000 (\S+) \d\t(.+)$/s.exec(entry) ?? [];
    if (wanted === undefined || place === undefined) return [];
    const title = [...given]
      .find(([key, value]) => key.endsWith('.path') && value === place)?.[0]
      .slice(0, -5);
    const url = known.get(`${title}.url`);
    if (title === undefined || url === undefined || known.get(`${title}.update`) === 'none') return [];
    const submodule = {
      commit: wanted,
      place,
      name: `the submodule ${place} (${redactUrl(url)}) of ${name}`,
    };
    if (kept === undefined) return [{ ...submodule, url }];
    const own = path.join(kept, 'modules', title.slice('submodule.'.length));
    return [{ ...submodule, url: pathToFileURL(own).href, kept: own }];
  });
}

/** Makes the `.git` that stays in `own`: the commit, its files, branch and tags. */
async function keep({ commit, branch }: Source, fetched: Fetched, kept: Fetched, own: string): Promise<void> {
  const asked = ['for-each-ref', `--points-at=${commit}`, '--format=%(refname) %(objectname)', 'refs/tags'];
  const tags = (await fetched(asked)).stdout.split('\n').filter((line) => line !== '');
  // What was before is left out, also where the server could give no less.
  const shallow = path.join(own, 'shallow');
  await writeFile(shallow, `${commit}\n`);
  await chmod(shallow, 0o644);
  // As the server packed them they differ from one time to the next.
  const anew = ['--no-reuse-object', '--window=0', '--threads=1'];
  const objects = [commit, ...tags.map((tag) => tag.split(' ')[1])];
  await kept(['pack-objects', '--quiet', '--revs', ...anew, path.join(own, 'objects', 'pack', 'pack')], {
    env: { ...AS_EVERYWHERE.env, GIT_OBJECT_DIRECTORY: path.join(own, SCRATCH, 'objects') },
    input: `${objects.join('\n')}\n`,
  });
  const isBranch = branch !== undefined && !tags.some((tag) => tag.startsWith(`refs/tags/${branch} `));
  const head = isBranch
    ? [`create refs/heads/${branch} ${commit}`]
    : ['option no-deref', `update HEAD ${commit}`];
  const refs = [...tags.map((tag) => `create ${tag}`), ...head];
  await kept(['update-ref', '--stdin'], { input: `${refs.join('\n')}\n` });
  // Without the files' times and owners: git looks at the files themselves then.
  await kept(['read-tree', 'HEAD']);
}
