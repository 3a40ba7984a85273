import { cp, mkdir, readdir, readFile, realpath, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { loadFullEnvironment } from '../../config/cli-environment.ts';
import { runCommand } from '../../lib/command.ts';
import { ignoreCode } from '../../lib/errors.ts';
import { withTemporaryDirectory } from '../../lib/files.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';

/** Matches the compose files and override files that compose loads by default. */
export const COMPOSE_FILE = /^(docker-)?compose(\.override)?\.ya?ml$/;

/** Limits the search in YAML files that are data, not compose files. */
const MAX_FILES = 500;
const MAX_BYTES = 1024 * 1024;

/**
 * Returns the files that the compose project in `dir` uses and git ignores, relative to `dir`. No
 * commit has them, so no node has them. Returns none outside of a repository, or without git.
 */
export async function ignoredComposeInputs(dir: string, signal: AbortSignal): Promise<string[]> {
  const inputs = await composeInputs(dir);
  if (inputs.length === 0) return [];
  const args = ['--literal-pathspecs', 'ls-files', '-z', '--others', '--ignored', '--exclude-standard'];
  const options = { cwd: dir, env: loadFullEnvironment(), signal, accept: [0, 128] };
  const result = await runCommand('git', [...args, '--', ...inputs], options).catch(
    ignoreCode('unavailable'),
  );
  const ignored = (result?.stdout ?? '').split('\0');
  return inputs.filter((file) => ignored.includes(file)).sort();
}

export const ignoredFilesWarning = (files: readonly string[]): Problem =>
  createWarning('file-not-deployed', {
    subject: files.join(', '),
    message: `The compose project uses files that git ignores, so they are not deployed: ${files.join(', ')}.`,
    fix: 'Commit settings, and set passwords with `covey secret set APP NAME`.',
  });

/**
 * Returns `.env`, the compose files, and the existing files that those name. It searches their
 * text, because `covey app push` does not need compose, and compose does not list these files.
 */
async function composeInputs(dir: string): Promise<string[]> {
  const candidates = new Set(
    (await readdir(dir)).filter((name) => name === '.env' || COMPOSE_FILE.test(name)),
  );
  const inputs: string[] = [];
  // The loop also visits the candidates that it adds.
  for (const file of candidates) {
    // Most words of a compose file are not paths, for any number of reasons.
    const stats = await stat(path.join(dir, file)).catch(() => undefined);
    if (!stats?.isFile()) continue;
    if (inputs.push(file) >= MAX_FILES) break;
    if (stats.size > MAX_BYTES || (file !== '.env' && !/\.ya?ml$/.test(file))) continue;
    const text = await readFile(path.join(dir, file), 'utf8');
    for (const word of file === '.env' ? composeFileSetting(text) : possiblePaths(text)) {
      const referenced = path.posix.join(path.posix.dirname(file), word);
      if (!word.startsWith('/') && !referenced.startsWith('../')) candidates.add(referenced);
    }
  }
  return inputs;
}

/** Returns the files that `COMPOSE_FILE` names in the text of an `.env`. */
function composeFileSetting(text: string): string[] {
  const [, value = ''] = /^\s*(?:export\s+)?COMPOSE_FILE\s*=(.*)$/m.exec(text) ?? [];
  return value.split(/[\s"':,]+/).filter((word) => word !== '');
}

/** The values of these keys are paths inside the container, if they are paths at all. */
const CONTAINER_KEY = /^(command|entrypoint|test|environment|[A-Z\d_]+):$/;

/** Returns the values of a YAML text that may be paths. For a mount, it returns the source. */
function possiblePaths(yaml: string): string[] {
  const tokens = yaml.replace(/(^|\s)#.*/g, '').matchAll(/"([^"\n]*)"|'([^'\n]*)'|[^\s,[\]{}]+/g);
  const paths: string[] = [];
  let key = '';
  for (const [token, double, single] of tokens) {
    const [source] = (double ?? single ?? token).split(':');
    if (token.endsWith(':')) key = token;
    else if (source && !CONTAINER_KEY.test(key)) paths.push(source);
  }
  return paths;
}

/**
 * Runs `work` on a view of `dir` as a node has it: without the `omitted` files, and with an empty
 * `.env` if none is left. The view consists of symbolic links in a temporary directory.
 * @param work receives the view, and a function that maps the view's paths in a text back to `dir`
 */
export async function withNodeView<T>(
  dir: string,
  omitted: readonly string[],
  work: (view: string, toRealPaths: (text: string) => string) => Promise<T>,
): Promise<T> {
  return await withTemporaryDirectory(path.join(tmpdir(), 'covey-check-'), async (directory) => {
    const root = await realpath(directory);
    // Below its full path, so that `../data` maps back too.
    const view = path.join(root, dir);
    const link = async (subdirectory: string): Promise<void> => {
      await mkdir(path.join(view, subdirectory), { recursive: true });
      for (const name of await readdir(path.join(dir, subdirectory))) {
        const file = path.join(subdirectory, name);
        if (omitted.includes(file)) continue;
        if (omitted.some((each) => each.startsWith(`${file}/`))) await link(file);
        // covey reads `.env` itself, and rejects a link that leaves the project.
        else if (file === '.env') await cp(path.join(dir, file), path.join(view, file), { recursive: true });
        else await symlink(path.join(dir, file), path.join(view, file));
      }
    };
    await link('.');
    if (!(await readdir(view)).includes('.env')) await writeFile(path.join(view, '.env'), '');
    return await work(view, (text) => text.replaceAll(root, ''));
  });
}
