import {
  lstat,
  mkdir,
  mkdtemp,
  readdir,
  realpath,
  rename,
  rm,
  rmdir,
  unlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ENV_FILE, readSealed, removeOwnFiles } from '../docker/compose/release-files.ts';
import { writableMounts } from '../docker/compose/sealed.ts';
import { assertDeployment, deploymentsOf, discard, exists, removeDeployment } from '../docker/folder.ts';
import { type RunOptions, type RunOutcome, run } from '../lib/command.ts';
import { asCoveyError } from '../lib/errors.ts';
import { hasCode, mountPoints, readIfThere } from '../lib/files.ts';
import { gitConfig } from './call.ts';
import { isPointedTo } from './lfs.ts';

/** Folder below all releases that keeps the `.git` of earlier ones. */
const PLACE = '.past';

/** The same for what was written into folders that have gone. Only people remove anything there. */
const WRITTEN = '.written';

/** What is left of a release's folder, since nobody else has it. */
export interface Left {
  place: string;
  /** Where something is mounted in it: then nothing of it was touched. */
  mounted?: string[];
}

/**
 * Removes all folders of an app but `keep`, and keeps the `.git` of those in `past` (null: all) as
 * long as they are named there. It moves what was written there, and tells where: nobody else
 * has it.
 */
export async function removeFolders(
  root: string,
  name: string,
  { keep, past }: { keep: string; past: readonly string[] | null },
  signal: AbortSignal,
): Promise<Left[]> {
  const left: Left[] = [];
  const isPast = (folder: string) => past?.includes(path.basename(folder)) ?? true;
  for (const folder of await deploymentsOf(root, name)) {
    if (folder === keep) continue;
    const found = await removeFolder(root, folder, isPast(folder), signal);
    if (found) left.push(found);
  }
  for (const folder of await putAwayOf(root, name)) {
    if (!isPast(folder)) await rm(folder, { recursive: true, force: true });
  }
  return left;
}

/** Removes the folder of a release that is given up, as `removeFolders` does; none is no error. */
export async function removeGivenUp(
  root: string,
  folder: string,
  signal: AbortSignal,
): Promise<Left | undefined> {
  assertDeployment(root, folder);
  return (await exists(folder)) ? removeFolder(root, folder, false, signal) : undefined;
}

/** What is put away of an app, as full paths of folders that have the names of the deployments. */
export async function putAwayOf(root: string, name: string): Promise<string[]> {
  return deploymentsOf(path.join(root, PLACE), name);
}

/**
 * Removes what can be made again, and moves the rest away. It can be cut off anywhere and run
 * again: each step leaves less under the folder's name.
 */
async function removeFolder(
  root: string,
  folder: string,
  isPast: boolean,
  signal: AbortSignal,
): Promise<Left | undefined> {
  const mounted = await mountPoints(folder);
  if (mounted.length > 0) return { place: folder, mounted };
  const writable = await writableIn(folder);
  await removeOwnFiles(folder);
  if (await removeCommitted(folder, { rewritten: ENV_FILE, writable, signal })) {
    const git = path.join(folder, '.git');
    await (isPast ? putAway(root, git) : discard(root, git));
  }
  if (await holdsFiles(folder)) return { place: await keepWritten(root, folder) };
  await removeDeployment(root, folder);
  return undefined;
}

/** The paths in a release's folder that its containers could write to; undefined: maybe all. */
async function writableIn(folder: string): Promise<string[] | undefined> {
  const mounts = writableMounts(await readSealed(folder));
  if (mounts === undefined) return undefined;
  const real = await realpath(folder);
  const found: string[] = [];
  for (const mount of mounts) {
    const target = await realpath(mount).catch((thrown) => {
      if (!hasCode(thrown, 'ENOENT')) throw thrown;
      return mount; // gone by now
    });
    if (`${real}/`.startsWith(target === '/' ? '/' : `${target}/`)) return undefined;
    found.push(target);
  }
  return found;
}

/** Keeps the `.git` of a release's folder, by that folder's name. */
export async function putAway(root: string, git: string): Promise<void> {
  const place = path.join(root, PLACE, path.basename(path.dirname(git)));
  await rm(place, { recursive: true, force: true });
  await mkdir(place, { recursive: true });
  await rename(git, path.join(place, '.git'));
}

/** Moves a folder below `.written` and says where; it stays if that is another filesystem. */
async function keepWritten(root: string, folder: string): Promise<string> {
  const place = path.join(root, WRITTEN, path.basename(folder));
  await mkdir(path.dirname(place), { recursive: true });
  for (let count = 1; ; count++) {
    const to = count === 1 ? place : `${place}.${count}`;
    if (await exists(to)) continue;
    try {
      await rename(folder, to);
      return to;
    } catch (thrown) {
      if (hasCode(thrown, 'EXDEV')) return folder;
      throw thrown;
    }
  }
}

/** Whether there is anything but folders, and what programs have left that listened there. */
async function holdsFiles(dir: string): Promise<boolean> {
  for (const entry of await readdir(dir, { withFileTypes: true })) {
    if (entry.isSocket() || entry.isFIFO()) continue;
    if (!entry.isDirectory() || (await holdsFiles(path.join(dir, entry.name)))) return true;
  }
  return false;
}

/** Files as they are: a repository may have some that its own attributes would change. */
const AS_THEY_ARE = '* -text -ident -filter -working-tree-encoding\n';

/** Files that are removed at the same time: one after the other takes several times as long. */
const AT_ONCE = 500;

/** All files are read, which may be many gigabytes; in milliseconds. */
const TIMEOUT = 30 * 60_000;

type CallGit = (args: readonly string[], options?: Pick<RunOptions, 'input'>) => Promise<RunOutcome>;

interface Checkout {
  files: string;
  /** Its `.git`, or what stands in for that. */
  own: string;
}

/** What else than git may have written into a checkout. */
interface Writers {
  /** Full paths to which containers could write; undefined: all of it, as far as is known. */
  writable: readonly string[] | undefined;
  /** See `removeCommitted`. */
  rewritten?: string;
}

/**
 * Removes from a checkout and its submodules what can be made again: files as committed, and
 * ignored ones where no container could write. Blank ends of `rewritten`, which covey changes, do
 * not count. `.git` stays. False: nothing is removed, since `.git` has commits of its own, or can't
 * be read.
 */
async function removeCommitted(
  dir: string,
  { signal, ...writers }: Writers & { signal: AbortSignal },
): Promise<boolean> {
  const found = await replaceableIn({ files: dir, own: path.join(dir, '.git') }, writers, signal).catch(
    (thrown) => {
      if (asCoveyError(thrown).code !== 'failed') throw thrown;
      return undefined; // git cannot tell any more what is its own
    },
  );
  if (found === undefined) return false;
  for (let from = 0; from < found.length; from += AT_ONCE)
    await Promise.all(found.slice(from, from + AT_ONCE).map(remove));
  const folders = new Set<string>();
  for (const file of found) {
    for (let at = path.dirname(file); at !== dir; at = path.dirname(at)) folders.add(at);
  }
  for (const each of [...folders].sort().reverse()) await removeIfEmpty(each);
  return true;
}

/** A folder of which nothing is to stay ends with a slash. */
const remove = (file: string) => (file.endsWith('/') ? rm(file, { recursive: true }) : unlink(file));

/** Full paths of what `removeCommitted` removes; undefined where there are own commits. */
async function replaceableIn(
  checkout: Checkout,
  { writable, rewritten }: Writers,
  signal: AbortSignal,
): Promise<string[] | undefined> {
  const { files, own } = checkout;
  if (!(await isFolder(own)) || (await hasOwnCommits(checkout, signal))) return undefined;
  const { same, ignored, submodules } = await withCommit(checkout, signal, async (git, commit) => {
    const listed = async (...args: string[]) =>
      (await git(args)).stdout.split('\0').filter((each) => each !== '');
    const entries = (await listed('ls-files', '--stage', '-z')).flatMap((entry) => {
      const [, mode, name] = /^(\d+) \S+ \d\t(.+)$/s.exec(entry) ?? [];
      return name === undefined ? [] : [{ name, isModule: mode === '160000' }];
    });
    const changed = new Set(await listed('diff-files', '--name-only', '--ignore-submodules', '-z'));
    const there = await listed('diff-files', '--name-only', '--ignore-submodules', '--diff-filter=d', '-z');
    const inLfs = new Set(await listed('ls-files', '-z', '--', ':(attr:filter=lfs)'));
    for (const name of there) {
      const file = path.join(files, name);
      const committed = async () => {
        const asked = ['cat-file', '--batch', '--follow-symlinks'];
        const { stdout } = await git(asked, { input: `${commit}:${name}\n` });
        return stdout.slice(stdout.indexOf('\n') + 1);
      };
      if (inLfs.has(name) && (await isPointedTo(file, await committed()))) changed.delete(name);
      if (name === rewritten && (await readIfThere(file))?.trimEnd() === (await committed()).trimEnd())
        changed.delete(name);
    }
    const unread = ['--others', '--ignored', '--exclude-standard', '--directory'];
    return {
      ignored: writable === undefined ? [] : await listed('ls-files', '-z', ...unread),
      same: entries.filter(({ name, isModule }) => !isModule && !changed.has(name)),
      submodules: entries.filter(({ isModule }) => isModule),
    };
  });
  const isNear = (file: string) =>
    writable?.some((each) => `${each}/`.startsWith(file) || file.startsWith(`${each}/`) || file === each);
  const found = [
    ...same.map(({ name }) => path.join(files, name)),
    ...ignored.map((name) => path.join(files, name)).filter((file) => !isNear(file)),
  ];
  for (const { name } of submodules) {
    const submodule = await submoduleIn(checkout, name);
    if (submodule === undefined) continue; // all that is there stays
    const below = await replaceableIn(submodule, { writable }, signal);
    if (below === undefined) return undefined;
    found.push(...below, path.join(submodule.files, '.git'));
  }
  return found;
}

/** A submodule whose repository is in the release's `.git`, where git puts it; or undefined. */
async function submoduleIn({ files: above, own }: Checkout, name: string): Promise<Checkout | undefined> {
  const files = path.join(above, name);
  const file = path.join(files, '.git');
  if (!(await lstat(file).catch(orNothing))?.isFile()) return undefined;
  if ((await realpath(files)) !== path.join(await realpath(above), name)) return undefined;
  const [, named = ''] = /^gitdir: (.+)\n?$/.exec((await readIfThere(file)) ?? '') ?? [];
  const place = path.resolve(files, named);
  return place.startsWith(path.join(own, 'modules', '/')) ? { files, own: place } : undefined;
}

/** Whether something was committed: `shallow` names what was fetched, else remotes and tags. */
async function hasOwnCommits({ files, own }: Checkout, signal: AbortSignal): Promise<boolean> {
  const shallow = (await readIfThere(path.join(own, 'shallow'))) ?? '';
  const fetched = shallow.split('\n').filter((line) => /^[0-9a-f]{40,64}$/.test(line));
  const known = fetched.length > 0 ? fetched : ['--remotes', '--tags'];
  const args = ['rev-list', '--max-count=1', '--all', 'HEAD', '--not', ...known];
  return (await run('git', args, { cwd: files, signal, env: inside({ files, own }) })).stdout !== '';
}

/** Containers may have written servers and programs into its settings: git asks none. */
const inside = ({ files, own }: Checkout) => ({ GIT_DIR: own, GIT_WORK_TREE: files, GIT_ALLOW_PROTOCOL: '' });

/**
 * Has `use` ask how the files differ from their commit. Containers may have written programs into
 * the settings of `.git`, and files into its index: git uses its own, and only the objects from
 * there.
 */
async function withCommit<T>(
  checkout: Checkout,
  signal: AbortSignal,
  use: (git: CallGit, commit: string) => Promise<T>,
): Promise<T> {
  const { files, own } = checkout;
  const about = { cwd: files, signal, timeoutMs: TIMEOUT };
  const { stdout: commit } = await run('git', ['rev-parse', 'HEAD'], { ...about, env: inside(checkout) });
  const scratch = await mkdtemp(path.join(tmpdir(), 'covey-git-'));
  const env = {
    GIT_DIR: scratch,
    GIT_WORK_TREE: files,
    GIT_OBJECT_DIRECTORY: path.join(own, 'objects'),
    // Rights are no content.
    ...gitConfig({ 'core.fileMode': 'false' }),
  };
  const git: CallGit = (args, options) =>
    run('git', args, { ...about, ...options, env, label: `git ${args[0]}` });
  const compare = () => git(['update-index', '-q', '--refresh', '--ignore-submodules']);
  try {
    await git([
      'init',
      '--quiet',
      '--template=',
      `--object-format=${commit.length === 40 ? 'sha1' : 'sha256'}`,
    ]);
    await git(['read-tree', commit]);
    const attributes = path.join(scratch, 'info', 'attributes');
    await mkdir(path.dirname(attributes), { recursive: true });
    await writeFile(attributes, AS_THEY_ARE);
    await compare();
    await rm(attributes);
    await compare();
    return await use(git, commit);
  } finally {
    await rm(scratch, { recursive: true });
  }
}

async function isFolder(target: string): Promise<boolean> {
  return (await lstat(target).catch(orNothing))?.isDirectory() ?? false;
}

function orNothing(thrown: unknown): undefined {
  if (!hasCode(thrown, 'ENOENT') && !hasCode(thrown, 'ENOTDIR')) throw thrown;
}

async function removeIfEmpty(dir: string): Promise<void> {
  await rmdir(dir).catch((thrown) => {
    if (!hasCode(thrown, 'ENOTEMPTY') && !hasCode(thrown, 'ENOENT')) throw thrown;
  });
}
