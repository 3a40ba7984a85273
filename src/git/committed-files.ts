import { lstat, mkdir, realpath, rm, rmdir, unlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { isUploadCommit } from '../app/settings/upload-commit.ts';
import { mapInBatches } from '../lib/batches.ts';
import { type CommandOptions, type CommandResult, runCommand } from '../lib/command.ts';
import { ignoreCode } from '../lib/errors.ts';
import { hasCode, ignoreMissing, pathExists, readIfExists, withTemporaryDirectory } from '../lib/files.ts';
import { gitConfigEnv } from '../lib/git-config.ts';
import { matchesLfsPointer } from './lfs.ts';
import { runLocalGit } from './local.ts';
import { objectFormatFlag } from './names.ts';

/** Disables all conversions: a commit may contain files that its own attributes would convert. */
export const RAW_ATTRIBUTES = '* -text -ident -filter -working-tree-encoding\n';

/** The comparison reads all files, which may be many gigabytes. */
const COMPARE_TIMEOUT_MS = 30 * 60_000;

type CallGit = (
  args: readonly string[],
  options?: Pick<CommandOptions, 'input' | 'encoding'>,
) => Promise<CommandResult>;

/** A file's name need not be UTF-8, so listed paths have one character for each byte. */
const asBytes = (file: string): string => Buffer.from(file).toString('latin1');
const onDisk = (listed: string): Buffer => Buffer.from(listed, 'latin1');

const listPaths = async (git: CallGit, ...args: string[]): Promise<string[]> =>
  (await git(args, { encoding: 'latin1' })).stdout.split('\0').filter((each) => each !== '');

const LIST_DIFFERENCES = ['diff-files', '--name-only', '--ignore-submodules', '-z'];

/** The result of comparing a checkout with its commit. */
interface Comparison {
  git: CallGit;
  commit: string;
  /** The paths that are modified or missing, as bytes. */
  differing: readonly string[];
}

interface Checkout {
  files: string;
  /** The `.git` directory. For a submodule, it is inside the parent's. */
  gitDir: string;
}

/** Describes the writers of a checkout other than git. */
interface Writers {
  /** Full paths that containers could write to. Undefined if they could write anywhere. */
  writable: readonly string[] | undefined;
  /** A file that covey rewrites. Its trailing whitespace is ignored in the comparison. */
  rewritten?: string;
}

/**
 * Removes the files of a checkout and its submodules that can be recreated: unmodified files, and
 * ignored files that no container could write. Keeps `.git`. Returns false and removes nothing if
 * the repository has local commits or is unreadable.
 */
export async function removeCommittedFiles(
  dir: string,
  { signal, ...writers }: Writers & { signal: AbortSignal },
): Promise<boolean> {
  const found = await findRecreatable({ files: dir, gitDir: path.join(dir, '.git') }, writers, signal).catch(
    ignoreCode('failed'),
  );
  // All files are also kept if the repository is damaged.
  if (found === undefined) return false;
  await mapInBatches(found, remove);
  const dirs = new Set<string>();
  for (const file of found) {
    for (let at = path.dirname(file); at !== asBytes(dir); at = path.dirname(at)) dirs.add(at);
  }
  for (const each of [...dirs].sort().reverse()) await removeIfEmpty(onDisk(each));
  return true;
}

/** A file or a submodule of a commit. */
export interface CommittedEntry {
  id: string;
  /** In git's octal notation, which includes the type. */
  mode: string;
  /** NaN for a submodule. */
  size: number;
}

/** Returns the entries of a checkout's commit by their paths. It reads no file of the checkout. */
export async function listCommittedEntries(
  dir: string,
  signal: AbortSignal,
  encoding?: 'latin1',
): Promise<Map<string, CommittedEntry>> {
  const env = checkoutEnv({ files: dir, gitDir: path.join(dir, '.git') });
  const { stdout } = await runCommand('git', ['ls-tree', '-r', '--long', '-z', 'HEAD'], {
    cwd: dir,
    env,
    signal,
    ...(encoding && { encoding }),
  });
  const entries = new Map<string, CommittedEntry>();
  for (const line of stdout.split('\0')) {
    const [, mode = '', id = '', size, name] = /^(\d+) \w+ (\w+) +(\S+)\t(.+)$/s.exec(line) ?? [];
    if (name !== undefined) entries.set(name, { id, mode, size: Number(size) });
  }
  return entries;
}

/** Returns the files and links of a checkout and its submodules, by their paths as bytes. */
export async function listCheckoutFiles(
  dir: string,
  signal: AbortSignal,
): Promise<Map<string, CommittedEntry>> {
  const files = await listCommittedEntries(dir, signal, 'latin1');
  for (const [name] of [...files].filter(([, { mode }]) => mode === '160000')) {
    files.delete(name);
    const submodule = path.join(dir, onDisk(name).toString());
    if (!(await pathExists(path.join(submodule, '.git')))) continue;
    for (const [inner, entry] of await listCheckoutFiles(submodule, signal))
      files.set(`${name}/${inner}`, entry);
  }
  return files;
}

/** A trailing slash marks a directory that is removed with its contents. */
const remove = (file: string) =>
  file.endsWith('/') ? rm(onDisk(file), { recursive: true }) : unlink(onDisk(file));

/** Returns the full paths that can be recreated, as bytes. Undefined if there are local commits. */
async function findRecreatable(
  checkout: Checkout,
  { writable, rewritten }: Writers,
  signal: AbortSignal,
): Promise<string[] | undefined> {
  const { files, gitDir } = checkout;
  if (!(await isDirectory(gitDir)) || (await hasLocalCommits(checkout, signal))) return undefined;
  const { same, ignored, submodules } = await withCommit(checkout, signal, async (comparison) => {
    const { git } = comparison;
    const entries = (await listPaths(git, 'ls-files', '--stage', '-z')).flatMap((entry) => {
      const [, mode, name] = /^(\d+) \S+ \d\t(.+)$/s.exec(entry) ?? [];
      return name === undefined ? [] : [{ name, isModule: mode === '160000' }];
    });
    const changed = await findChangedByOthers(comparison, files, rewritten);
    const ignoredFlags = ['--others', '--ignored', '--exclude-standard', '--directory'];
    return {
      ignored: writable === undefined ? [] : await listPaths(git, 'ls-files', '-z', ...ignoredFlags),
      same: entries.filter(({ name, isModule }) => !isModule && !changed.has(name)),
      submodules: entries.filter(({ isModule }) => isModule),
    };
  });
  const overlapsWritable = (file: string) =>
    writable
      ?.map(asBytes)
      .some((each) => `${each}/`.startsWith(file) || file.startsWith(`${each}/`) || file === each);
  const found = [
    ...same.map(({ name }) => path.join(asBytes(files), name)),
    ...ignored.map((name) => path.join(asBytes(files), name)).filter((file) => !overlapsWritable(file)),
  ];
  for (const { name } of submodules) {
    const submodule = await findSubmodule(checkout, onDisk(name).toString());
    if (submodule === undefined) continue; // Its files are kept.
    const below = await findRecreatable(submodule, { writable }, signal);
    if (below === undefined) return undefined;
    found.push(...below, asBytes(path.join(submodule.files, '.git')));
  }
  return found;
}

/** Returns the differing paths, except for those that only Git LFS or covey has changed. */
async function findChangedByOthers(
  { git, commit, differing }: Comparison,
  files: string,
  rewritten: string | undefined,
): Promise<Set<string>> {
  const changed = new Set(differing);
  if (changed.size === 0) return changed;
  const modified = await listPaths(git, ...LIST_DIFFERENCES, '--diff-filter=d');
  const inLfs = new Set(await listPaths(git, 'ls-files', '-z', '--', ':(attr:filter=lfs)'));
  for (const name of modified) {
    const file = path.join(files, onDisk(name).toString());
    const committed = async () => {
      const args = ['cat-file', '--batch', '--follow-symlinks'];
      const { stdout } = await git(args, { input: onDisk(`${commit}:${name}\n`) });
      return stdout.slice(stdout.indexOf('\n') + 1);
    };
    if (inLfs.has(name) && (await matchesLfsPointer(file, await committed()))) changed.delete(name);
    if (name === rewritten && (await readIfExists(file))?.trimEnd() === (await committed()).trimEnd())
      changed.delete(name);
  }
  return changed;
}

/** Returns the submodule, or undefined if its repository is not in the parent's `.git/modules`. */
async function findSubmodule(
  { files: parent, gitDir }: Checkout,
  name: string,
): Promise<Checkout | undefined> {
  const files = path.join(parent, name);
  const file = path.join(files, '.git');
  if (!(await lstat(file).catch(ignoreMissing))?.isFile()) return undefined;
  if ((await realpath(files)) !== path.join(await realpath(parent), name)) return undefined;
  const [, named = ''] = /^gitdir: (.+)\n?$/.exec((await readIfExists(file)) ?? '') ?? [];
  const submoduleGitDir = path.resolve(files, named);
  return submoduleGitDir.startsWith(path.join(gitDir, 'modules', '/'))
    ? { files, gitDir: submoduleGitDir }
    : undefined;
}

/** Whether there are local commits. `shallow`, or else remotes and tags, mark the fetched ones. */
async function hasLocalCommits({ files, gitDir }: Checkout, signal: AbortSignal): Promise<boolean> {
  const shallow = (await readIfExists(path.join(gitDir, 'shallow'))) ?? '';
  const fetched = shallow.split('\n').filter((line) => /^[0-9a-f]{40,64}$/.test(line));
  const baseline = fetched.length > 0 ? fetched : ['--remotes', '--tags'];
  const args = ['rev-list', '--max-count=1', '--all', 'HEAD', '--not', ...baseline];
  return (
    (await runCommand('git', args, { cwd: files, signal, env: checkoutEnv({ files, gitDir }) })).stdout !== ''
  );
}

/** Disables all transports, because containers may have added remotes to the configuration. */
const checkoutEnv = ({ files, gitDir }: Checkout) => ({
  GIT_DIR: gitDir,
  GIT_WORK_TREE: files,
  GIT_ALLOW_PROTOCOL: '',
});

/**
 * Compares the files with their commit, and calls `use` with the result. Containers may have changed
 * the configuration and the index in `.git`, so git uses temporary ones and reads only the objects.
 */
async function withCommit<T>(
  checkout: Checkout,
  signal: AbortSignal,
  use: (comparison: Comparison) => Promise<T>,
): Promise<T> {
  const { files, gitDir } = checkout;
  const runOptions = { cwd: files, signal, timeoutMs: COMPARE_TIMEOUT_MS };
  const { stdout: commit } = await runLocalGit('git rev-parse', (git) => git.revparse(['HEAD']), {
    ...runOptions,
    env: checkoutEnv(checkout),
  });
  return withTemporaryDirectory(path.join(tmpdir(), 'covey-git-'), async (scratch) => {
    const env = {
      GIT_DIR: scratch,
      GIT_WORK_TREE: files,
      GIT_OBJECT_DIRECTORY: path.join(gitDir, 'objects'),
      // A changed file mode does not make a file worth keeping.
      ...gitConfigEnv({ 'core.fileMode': 'false' }),
    };
    const git: CallGit = (args, options) =>
      runCommand('git', args, { ...runOptions, ...options, env, label: `git ${args[0]}` });
    const compare = async () => {
      await git(['update-index', '-q', '--refresh', '--ignore-submodules']);
      return listPaths(git, ...LIST_DIFFERENCES);
    };
    await git(['init', '--quiet', '--template=', objectFormatFlag(commit)]);
    await git(['read-tree', commit]);
    const attributes = path.join(scratch, 'info', 'attributes');
    await mkdir(path.dirname(attributes), { recursive: true });
    await writeFile(attributes, RAW_ATTRIBUTES);
    let differing = await compare();
    // The files of an upload were checked out without any conversion.
    if (differing.length > 0 && !isUploadCommit((await git(['cat-file', 'commit', commit])).stdout)) {
      await rm(attributes);
      differing = await compare();
    }
    return use({ git, commit, differing });
  });
}

async function isDirectory(target: string): Promise<boolean> {
  return (await lstat(target).catch(ignoreMissing))?.isDirectory() ?? false;
}

async function removeIfEmpty(dir: Buffer): Promise<void> {
  await rmdir(dir).catch((thrown) => {
    if (!hasCode(thrown, 'ENOTEMPTY', 'ENOENT')) throw thrown;
  });
}
