import { readFile } from 'node:fs/promises';
import { dirname, join, normalize } from 'node:path';
import { run } from '../lab/run.ts';
import { root } from '../lab/settings.ts';

/** By how many imports a test may be away from a changed file, in the suites that run. */
const STEPS: Readonly<Record<string, number>> = {
  unit: Number.POSITIVE_INFINITY, // they are quick
  integration: 2,
  proxies: 2,
};

/** They read files of the project instead of importing them. */
const ALWAYS = ['test/unit/docs/'];

const SOURCES = /[.](?:tsx?|mjs)$/;
/** Its importers start the command as a process, so that they import nothing of it. */
const STARTS_COMMAND = 'test/integration/cli/runs.ts';

const lines = async (...git: string[]) =>
  (await run(['git', ...git], { cwd: root })).split('\n').filter(Boolean);

/**
 * The tests to run after a change, for each suite: those that a file leads to which differs from a
 * commit, or is new. End-to-end tests are not among them.
 */
export async function testsOfChanges(commit: string): Promise<Map<string, string[]>> {
  const fresh = await lines('ls-files', '--others', '--exclude-standard');
  const differing = await lines('diff', '--name-only', '--diff-filter=d', commit);
  return (await testsByChange())([...fresh, ...differing]);
}

/** Gives the same for files of the project, by their paths in it. */
export async function testsByChange(): Promise<(changed: readonly string[]) => Map<string, string[]>> {
  const by = await users(await lines('ls-files', '--cached', '--others', '--exclude-standard'));
  return (changed) => {
    const isCommand = changed.some((file) => file.startsWith('src/cli/'));
    const begun = isCommand ? [...changed, STARTS_COMMAND] : changed;
    return new Map(
      Object.entries(STEPS).map(([suite, steps]) => {
        const near = testsNear(begun, steps, by).filter((file) => suiteOf(file) === suite);
        return [suite, suite === 'unit' ? [...ALWAYS, ...near] : near];
      }),
    );
  };
}

function suiteOf(test: string): string | undefined {
  return test.startsWith('test/integration/proxy/') ? 'proxies' : test.split('/')[1];
}

/**
 * For each file the sources that import it, or, if it is none itself, name the end of its path in
 * quotes: so they read definitions, scripts and examples. Pages are for the tests that always run.
 */
async function users(files: readonly string[]): Promise<ReadonlyMap<string, string[]>> {
  const found = new Map(files.map((file): [string, string[]] => [file, []]));
  const others = files.filter((file) => !SOURCES.test(file) && !file.endsWith('.md'));
  const named = Map.groupBy(others, (file) => file.split('/').slice(-2).join('/'));
  for (const file of files.filter((each) => SOURCES.test(each))) {
    const text = await readFile(join(root, file), 'utf8').catch(() => ''); // it was removed
    for (const [, path = ''] of text.matchAll(/\b(?:from|import)[\s(]*['"](\.[^'"]+)['"]/g))
      found.get(normalize(join(dirname(file), path)))?.push(file);
    for (const [, path = ''] of text.matchAll(/['"`]([^'"`\s]+)['"`]/g))
      for (const other of named.get(path.split('/').slice(-2).join('/')) ?? []) found.get(other)?.push(file);
  }
  return found;
}

function testsNear(
  files: readonly string[],
  steps: number,
  by: ReadonlyMap<string, readonly string[]>,
): string[] {
  const seen = new Set(files);
  let last = [...seen];
  for (let step = 0; step < steps && last.length > 0; step++) {
    last = [...new Set(last.flatMap((file) => by.get(file) ?? []))].filter((file) => !seen.has(file));
    for (const file of last) seen.add(file);
  }
  return [...seen].filter((file) => file.endsWith('.test.ts')).sort();
}
