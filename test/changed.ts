import { readFile } from 'node:fs/promises';
import { dirname, join, normalize } from 'node:path';
import { run } from '../lab/run.ts';
import { root } from '../lab/settings.ts';

/** For each suite, the maximum number of imports between a changed file and a test that runs. */
const MAX_IMPORT_DISTANCE: Readonly<Record<string, number>> = {
  unit: Number.POSITIVE_INFINITY, // Unit tests are fast.
  integration: 2,
  proxies: 2,
};

/** These tests always run, because they read project files instead of importing them. */
const ALWAYS_RUN = ['test/unit/docs/'];

const SOURCES = /[.](?:tsx?|mjs)$/;
/** The importers of this file start the CLI as a process, so they do not import its sources. */
const CLI_RUNNER = 'test/integration/cli/run-cli.ts';

const gitLines = async (...git: string[]) =>
  (await run(['git', ...git], { cwd: root })).split('\n').filter(Boolean);

/**
 * Returns, for each suite, the tests affected by the files that are new or differ from a commit.
 * End-to-end tests are excluded.
 */
export async function testsOfChanges(commit: string): Promise<Map<string, string[]>> {
  const untracked = await gitLines('ls-files', '--others', '--exclude-standard');
  const differing = await gitLines('diff', '--name-only', '--diff-filter=d', commit);
  return (await testsByChange())([...untracked, ...differing]);
}

/**
 * Returns a function that selects the tests for a list of changed files, given relative to the
 * project root.
 */
export async function testsByChange(): Promise<(changed: readonly string[]) => Map<string, string[]>> {
  const dependents = await findDependents(
    await gitLines('ls-files', '--cached', '--others', '--exclude-standard'),
  );
  return (changed) => {
    const hasCliChange = changed.some((file) => file.startsWith('src/cli/'));
    const roots = hasCliChange ? [...changed, CLI_RUNNER] : changed;
    return new Map(
      Object.entries(MAX_IMPORT_DISTANCE).map(([suite, maxDistance]) => {
        const near = testsNear(roots, maxDistance, dependents).filter((file) => suiteOf(file) === suite);
        return [suite, suite === 'unit' ? [...ALWAYS_RUN, ...near] : near];
      }),
    );
  };
}

function suiteOf(test: string): string | undefined {
  return test.startsWith('test/integration/proxy/') ? 'proxies' : test.split('/')[1];
}

/**
 * Maps each file to the source files that depend on it. A source file depends on its imports, and
 * on any non-source file whose last two path segments it quotes, such as a definition, script or
 * example. Markdown pages are covered by the tests that always run.
 */
async function findDependents(files: readonly string[]): Promise<ReadonlyMap<string, string[]>> {
  const found = new Map(files.map((file): [string, string[]] => [file, []]));
  const others = files.filter((file) => !SOURCES.test(file) && !file.endsWith('.md'));
  const byPathSuffix = Map.groupBy(others, (file) => file.split('/').slice(-2).join('/'));
  for (const file of files.filter((each) => SOURCES.test(each))) {
    const text = await readFile(join(root, file), 'utf8').catch(() => ''); // The file was deleted.
    for (const [, path = ''] of text.matchAll(/\b(?:from|import)[\s(]*['"](\.[^'"]+)['"]/g))
      found.get(normalize(join(dirname(file), path)))?.push(file);
    for (const [, path = ''] of text.matchAll(/['"`]([^'"`\s]+)['"`]/g))
      for (const other of byPathSuffix.get(path.split('/').slice(-2).join('/')) ?? [])
        found.get(other)?.push(file);
  }
  return found;
}

function testsNear(
  files: readonly string[],
  maxDistance: number,
  dependents: ReadonlyMap<string, readonly string[]>,
): string[] {
  const seen = new Set(files);
  let frontier = [...seen];
  for (let step = 0; step < maxDistance && frontier.length > 0; step++) {
    frontier = [...new Set(frontier.flatMap((file) => dependents.get(file) ?? []))].filter(
      (file) => !seen.has(file),
    );
    for (const file of frontier) seen.add(file);
  }
  return [...seen].filter((file) => file.endsWith('.test.ts')).sort();
}
