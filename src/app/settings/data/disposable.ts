import { isDatabaseName } from './classify.ts';
import { databaseOfCompanion } from './file-volumes.ts';

/**
 * Files that programs write next to their code and can create again. covey neither searches them for
 * databases nor reports them as unprotected. `*` in a name stands for any text.
 */

const namesOf = (list: string): string[] => list.trim().split(/\s+/);

export const DISPOSABLE_DIRECTORIES: readonly string[] = namesOf(`
  .git node_modules bower_components vendor .venv venv site-packages .bundle deps .npm .yarn .pnpm-store
  .gradle .m2 .cargo .composer *.egg-info
  __pycache__ cache caches .cache .*_cache .*-cache templates_c .turbo .vite .angular
  _build obj staticfiles coverage .next .nuxt .svelte-kit .astro pids sessions flask_session`);

/** Compiled programs store their data next to themselves, so only a part of these is disposable. */
const OUTPUT_DIRECTORY = /^(dist|build|target|[.]output|[.]?te?mp|logs?)$/;

export const DISPOSABLE_FILES: readonly string[] = namesOf(`
  *.pyc *.pyo *.class *.o *.tsbuildinfo *.cache .eslintcache
  *.log *.log.* nohup.out *.pid *.lock *.lck *.tmp *.swp *~ .*_history .DS_Store Thumbs.db
  package-lock.json pnpm-lock.yaml go.sum celerybeat-schedule*`);

const patternOf = (names: readonly string[]): RegExp =>
  new RegExp(`^(${names.map((name) => name.replaceAll('.', '[.]').replaceAll('*', '.*')).join('|')})$`, 's');

const DIRECTORY_PATTERN = patternOf(DISPOSABLE_DIRECTORIES);
const FILE_PATTERN = patternOf(DISPOSABLE_FILES);

export const isDisposableDirectory = (name: string): boolean =>
  DIRECTORY_PATTERN.test(name) || OUTPUT_DIRECTORY.test(name);

/** Whether a file that an app has written is in a disposable directory. The path is relative. */
export function isInDisposableDirectory(path: string): boolean {
  const directories = path.split('/');
  const name = databaseOfCompanion(directories.pop() ?? '');
  if (directories.some((each) => DIRECTORY_PATTERN.test(each))) return true;
  const isData = isDatabaseName(name) || directories.includes('uploads');
  return !isData && directories.some((each) => OUTPUT_DIRECTORY.test(each));
}

export const isDisposableFile = (name: string): boolean => FILE_PATTERN.test(name);
