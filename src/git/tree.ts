import { chmod, mkdir, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { isUploadCommit } from '../app/settings/upload-commit.ts';
import type { CommandOptions } from '../lib/command.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { pathExists } from '../lib/files.ts';
import { assertLfsAllowed, assertUrlsAllowed, lfsUrlsOf, type UrlReference } from './allowed.ts';
import {
  type CallGit,
  type CallGitInRepository,
  type RepositoryCallOptions,
  unreadableRepositoryError,
} from './call.ts';
import { RAW_ATTRIBUTES } from './committed-files.ts';
import { fetchLfs, LFS_DISABLED_CONFIG, moveLfsObjects } from './lfs.ts';
import { objectFormatFlag, redactUrl } from './names.ts';
import { applyUploadManifest, restrictUploadRepository } from './upload-files.ts';

interface Source {
  url: string;
  commit: string;
  /** The branch or tag of an app. A submodule has none, because its commit identifies it. */
  branch?: string;
  /** The repository's name in error messages. */
  name: string;
  /** The path of a repository on this node that is read instead of `url`. */
  copy?: string;
  /** The path of a release's saved `.git`, including submodules, if `url` refers to that. */
  kept?: string;
}

/**
 * Creates the release's `.git` with git's defaults instead of the operator's configuration, and
 * without reflogs, which contain timestamps.
 */
const REPRODUCIBLE = {
  env: { GIT_CONFIG_GLOBAL: '/dev/null', GIT_CONFIG_NOSYSTEM: '1' },
  config: {
    'core.logAllRefUpdates': 'false',
    // The files are also checked out uncompressed, so compressing the pack would cost time and save
    // little space.
    'pack.compression': '0',
    'pack.writeReverseIndex': 'false',
  },
} as const;

/** The temporary repository inside `.git`. It exists until the release is complete. */
const SCRATCH_DIRECTORY = 'fetched';

/**
 * Checks out a commit, with submodules and Git LFS files, into the new directory `dir`. The result
 * depends only on the commit, its tags and the branch name. It has the same bytes and modes on
 * every node, so a Dockerfile's `COPY . .` hits the build cache. Files get the time of the fetch,
 * so that anything an app generated from an older release and stored in a volume appears older.
 * Errors: `unavailable` or `not-found`, naming the submodule; `denied` for a submodule that
 * `allows` rejects.
 */
export async function fetchTree(
  git: CallGit,
  { repo, ...from }: Pick<Source, 'commit' | 'copy' | 'kept'> & { repo: string; branch: string },
  dir: string,
  {
    onLine,
    allows,
    ...limits
  }: Pick<CommandOptions, 'signal' | 'onLine'> & {
    timeoutMs: number;
    allows?: ((url: string) => boolean) | undefined;
  },
): Promise<void> {
  const call = (args: readonly string[], options: RepositoryCallOptions) =>
    git(args, { ...options, ...limits });

  /** Returns whether the repository declares submodules. */
  async function fetchRepository(source: Source, subpath: string): Promise<boolean> {
    const { url, commit, branch = 'master', copy } = source;
    const workTree = path.join(dir, subpath);
    const init = ['init', '--quiet', '--template=', objectFormatFlag(commit), `--initial-branch=${branch}`];
    await call([...init, '--', workTree], REPRODUCIBLE);
    const gitDir = path.join(workTree, '.git');
    // Fetch into a temporary repository, because git stores timestamps and URLs with passwords.
    const scratch = path.join(gitDir, SCRATCH_DIRECTORY);
    const inScratch =
      (objects: string): CallGitInRepository =>
      (args, options = {}) =>
        call(args, {
          ...options,
          cwd: workTree,
          env: {
            ...options.env,
            GIT_DIR: scratch,
            GIT_WORK_TREE: workTree,
            GIT_OBJECT_DIRECTORY: objects,
            // Only for this repository: a submodule URL could otherwise refer to any path on this
            // node.
            ...(copy !== undefined && { GIT_ALLOW_PROTOCOL: 'file' }),
          },
          config: {
            ...(copy !== undefined && { [`url.${pathToFileURL(copy).href}.insteadOf`]: url }),
            'remote.origin.url': url,
            'checkout.workers': '0',
            ...LFS_DISABLED_CONFIG,
            // An allowed URL could redirect to one that is not allowed.
            ...(allows && source.branch === undefined && { 'http.followRedirects': 'false' }),
            ...options.config,
          },
        });
    const scratchGit = inScratch(path.join(scratch, 'objects'));
    const releaseGit: CallGitInRepository = (args, options) =>
      call(args, { ...REPRODUCIBLE, ...options, cwd: workTree });
    await scratchGit(init);
    onLine?.(`Cloning into ${subpath || path.basename(dir)}`);
    const rethrowAsUnreadable = (thrown: unknown): never => {
      throw unreadableRepositoryError(source.name, thrown);
    };
    if (copy === undefined) {
      await fetchCommit(scratchGit, source, onLine).catch(rethrowAsUnreadable);
      await writeReleaseRepository(source, scratchGit, releaseGit, gitDir);
    } else {
      // A copy has no tags, and its objects can be read in place.
      await writeFile(path.join(scratch, 'objects', 'info', 'alternates'), path.resolve(copy, 'objects'));
      await writeReleaseRepository(source, scratchGit, releaseGit, gitDir).catch(rethrowAsUnreadable);
    }
    // Check out from the release's own objects, because they are not compressed.
    const checkoutGit = inScratch(path.join(gitDir, 'objects'));
    await checkoutGit(['update-ref', '--no-deref', 'HEAD', commit]);
    if (subpath === '' && isUploadCommit((await checkoutGit(['cat-file', 'commit', commit])).stdout)) {
      await checkOutUpload(checkoutGit, commit, { scratch, workTree });
      return false;
    }
    await checkoutGit(['read-tree', '-u', '--reset', commit]);
    if (allows) await assertLfsAllowed(checkoutGit, commit, allows);
    await fetchLfs(checkoutGit, workTree, source.name);
    await moveLfsObjects(scratch, gitDir);
    const hasSubmodules = await pathExists(path.join(workTree, '.gitmodules'));
    if (hasSubmodules) {
      const submodules = await submodulesOf(checkoutGit, source);
      const relative = submodules.find((each) => copy !== undefined && each.url.startsWith('covey:'));
      if (relative)
        throw new CoveyError(
          'invalid',
          `The submodule ${relative.place} has a relative URL, which cannot be resolved for a pushed app.`,
          {
            hint: 'Use an absolute URL in .gitmodules, or commit the files of the submodule to the repository.',
          },
        );
      const inCluster = submodules.find((each) => each.url.startsWith('covey://'));
      if (inCluster)
        throw new CoveyError(
          'invalid',
          `Cannot fetch ${inCluster.name}: that address is not a git repository.`,
          {
            hint: 'Use the URL of a git server in .gitmodules.',
          },
        );
      if (allows) {
        const named: UrlReference[] = submodules.map(({ url, place: modulePath }) => ({
          url,
          text: modulePath,
          description: `the submodule ${modulePath} from`,
        }));
        await assertUrlsAllowed(checkoutGit, { commit, file: '.gitmodules', named, allows });
      }
      for (const { place: modulePath, ...submodule } of submodules)
        await fetchRepository(submodule, path.join(subpath, modulePath));
      await releaseGit(['config', 'submodule.active', '.']);
    }
    await rm(scratch, { recursive: true });
    return hasSubmodules;
  }

  const name = `the repository ${redactUrl(repo)}`;
  const hasSubmodules = await fetchRepository({ ...from, url: repo, name }, '');
  // Move the submodules' repositories to `.git/modules`, as git does. .dockerignore files and web
  // servers do not expect a `.git` directory in a submodule.
  if (hasSubmodules) await call(['submodule', 'absorbgitdirs'], { ...REPRODUCIBLE, cwd: dir });
}

/**
 * Returns the URLs of the submodules and Git LFS servers of a checkout, including nested ones. It
 * writes them to the checkout's configuration.
 */
export async function listReferencedUrls(
  git: CallGit,
  { dir, url }: { dir: string; url: string },
  limits: Pick<CommandOptions, 'signal'> & { timeoutMs: number },
): Promise<string[]> {
  const call: CallGitInRepository = (args, options) =>
    git(args, { ...options, ...limits, cwd: dir, config: { 'remote.origin.url': url } });
  const commit = (await call(['rev-parse', 'HEAD'])).stdout.trim();
  if (isUploadCommit((await call(['cat-file', 'commit', commit])).stdout)) return [];
  const urls = await lfsUrlsOf(call, commit);
  if (!(await pathExists(path.join(dir, '.gitmodules')))) return urls;
  for (const each of await submodulesOf(call, { url, commit, name: redactUrl(url) }))
    urls.push(
      each.url,
      ...(await listReferencedUrls(git, { dir: path.join(dir, each.place), url: each.url }, limits)),
    );
  return urls;
}

/**
 * Writes the files of an upload exactly as they were on the user's machine. Its `.gitattributes`,
 * `.gitmodules` and Git LFS pointers are ordinary files.
 */
async function checkOutUpload(
  checkoutGit: CallGitInRepository,
  commit: string,
  { scratch, workTree }: { scratch: string; workTree: string },
): Promise<void> {
  await mkdir(path.join(scratch, 'info'), { recursive: true });
  await writeFile(path.join(scratch, 'info', 'attributes'), RAW_ATTRIBUTES);
  await checkoutGit(['read-tree', '-u', '--reset', commit]);
  await rm(scratch, { recursive: true });
  await applyUploadManifest(workTree);
  await restrictUploadRepository(workTree);
}

/** Matches the errors of a server that may have a commit but does not serve it by its hash. */
const NOT_SERVED_BY_HASH = /unadvertised object|not our ref|want \S+ not valid|couldn't find remote ref/;

/**
 * Fetches the commit by its hash if the server allows it. Debian's sshd and most web servers fall
 * back to git's original protocol, which serves only the heads of branches and tags. In that case,
 * progressively more of the history is fetched.
 */
async function fetchCommit(
  scratchGit: CallGitInRepository,
  { url, commit, branch, name }: Source,
  onLine: CommandOptions['onLine'],
): Promise<void> {
  const byHash = [`+${commit}:refs/fetched/wanted`];
  const allRefs = ['+refs/heads/*:refs/fetched/*', '+refs/tags/*:refs/tags/*'];
  const branchRefs = branch === undefined ? allRefs : [`+${branch}:refs/fetched/tip`];
  const fullDepth = '--depth=2147483647'; // Git's value for an unlimited depth.
  const first = ['--depth=1', 'origin', ...byHash];
  const attempts = [
    first,
    ['--depth=50', 'origin', ...branchRefs],
    [fullDepth, 'origin', ...branchRefs],
    [fullDepth, 'origin', ...allRefs],
  ];
  const runFetch = (args: readonly string[]) =>
    scratchGit(['fetch', '--progress', '--no-write-fetch-head', '--no-auto-maintenance', ...args], {
      onLine,
    });
  for (let next = attempts.shift(); next !== undefined; next = attempts.shift()) {
    let hasTags = false;
    try {
      await runFetch(next);
      hasTags = next === first;
    } catch (thrown) {
      const { message } = asCoveyError(thrown);
      // A static web server serves only complete histories, but it does so for any commit.
      if (message.includes('does not support shallow')) attempts.splice(0, 9, ['origin', ...byHash]);
      else if (!NOT_SERVED_BY_HASH.test(message) && !message.includes(`Unable to find ${commit}`))
        throw thrown;
    }
    const found = await scratchGit(['cat-file', '-e', `${commit}^{commit}`], { accept: [0, 1, 128] });
    if (found.exitCode !== 0) continue;
    // Git includes the tags if a commit is fetched by its hash, but not in the other attempts.
    if (!hasTags) {
      const { stdout } = await scratchGit(['ls-remote', 'origin', 'refs/tags/*']);
      const commitTags = stdout.split('\n').filter((line) => line.startsWith(commit));
      const tags = commitTags.map((line) => line.replace(/^\S+\s+(.*?)(\^\{\})?$/, '+$1:$1'));
      if (tags.length > 0) await runFetch(['origin', ...tags]);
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

/** Returns a repository's submodules with their paths. Errors: `invalid` if one has no URL. */
async function submodulesOf(
  scratchGit: CallGitInRepository,
  { name, commit, kept: savedGitDir }: Source,
): Promise<(Source & { place: string })[]> {
  try {
    await scratchGit(['submodule', 'init']); // Resolves URLs that are relative to the parent's.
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
    const { stdout } = await scratchGit(args, { accept: [0, 1] }); // Exit code 1 means no match.
    return new Map(stdout.split('\0').map((entry) => entry.split(/\n(.*)/s) as [string, string]));
  };
  const [declared, resolved] = [await read(`--blob=${commit}:.gitmodules`), await read('--local')];
  const { stdout } = await scratchGit(['ls-files', '--stage', '-z']);
  return stdout.split('\0').flatMap((entry) => {
    const [, moduleCommit, modulePath] = /^160000 (\S+) \d\t(.+)$/s.exec(entry) ?? [];
    if (moduleCommit === undefined || modulePath === undefined) return [];
    const section = [...declared]
      .find(([key, value]) => key.endsWith('.path') && value === modulePath)?.[0]
      .slice(0, -5);
    const url = resolved.get(`${section}.url`);
    if (section === undefined || url === undefined || resolved.get(`${section}.update`) === 'none') return [];
    const submodule = {
      commit: moduleCommit,
      place: modulePath,
      name: `the submodule ${modulePath} (${redactUrl(url)}) of ${name}`,
    };
    if (savedGitDir === undefined) return [{ ...submodule, url }];
    const moduleDir = path.join(savedGitDir, 'modules', section.slice('submodule.'.length));
    return [{ ...submodule, url: pathToFileURL(moduleDir).href, kept: moduleDir }];
  });
}

/** Fills the release's `.git` with the commit, its files, its branch and its tags. */
async function writeReleaseRepository(
  { commit, branch }: Source,
  scratchGit: CallGitInRepository,
  releaseGit: CallGitInRepository,
  gitDir: string,
): Promise<void> {
  const listTags = [
    'for-each-ref',
    `--points-at=${commit}`,
    '--format=%(refname) %(objectname)',
    'refs/tags',
  ];
  const tags = (await scratchGit(listTags)).stdout.split('\n').filter((line) => line !== '');
  // Omit the earlier history, even if the server had to send it.
  const shallow = path.join(gitDir, 'shallow');
  await writeFile(shallow, `${commit}\n`);
  await chmod(shallow, 0o644);
  // Repack the objects, because the server's packs differ from one fetch to the next.
  const repackFlags = ['--no-reuse-object', '--window=0', '--threads=1'];
  const objects = [commit, ...tags.map((tag) => tag.split(' ')[1])];
  await releaseGit(
    ['pack-objects', '--quiet', '--revs', ...repackFlags, path.join(gitDir, 'objects', 'pack', 'pack')],
    {
      env: { ...REPRODUCIBLE.env, GIT_OBJECT_DIRECTORY: path.join(gitDir, SCRATCH_DIRECTORY, 'objects') },
      input: `${objects.join('\n')}\n`,
    },
  );
  const isBranch = branch !== undefined && !tags.some((tag) => tag.startsWith(`refs/tags/${branch} `));
  const head = isBranch
    ? [`create refs/heads/${branch} ${commit}`]
    : ['option no-deref', `update HEAD ${commit}`];
  const refs = [...tags.map((tag) => `create ${tag}`), ...head];
  await releaseGit(['update-ref', '--stdin'], { input: `${refs.join('\n')}\n` });
  // Write an index without file times and owners. Git then compares the contents of the files.
  await releaseGit(['read-tree', 'HEAD']);
}
