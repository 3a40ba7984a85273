// `npm test` runs the lint, type, import and unused-code checks and the unit, integration and
// end-to-end tests, and then checks the machine for leftovers. The last line is the total.
// `npm run test:full` adds all other tests except the soaks, and `-- --shard 3/8` runs one part of it.
// `npm run test:changed -- [COMMIT]` runs the checks and the tests related to the files that differ
// from the last commit, or from COMMIT.
// The integration tests need root on Debian. On any other host, they run on a temporary machine.

import { spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { ensureDocker } from '../lab/host/engine.ts';
import { down, prepare } from '../lab/lab.ts';
import { startTemporaryMachine, type TemporaryMachine } from '../lab/once.ts';
import { capture, run as output } from '../lab/run.ts';
import { host } from '../lab/settings.ts';
import { asCoveyError } from '../src/lib/errors.ts';
import { version } from '../src/lib/version.ts';
import { testsOfChanges } from './changed.ts';
import { listTestResources } from './leftovers.ts';
import { buildAppImages } from './real-apps/images.ts';
import { expectedDurations } from './sharding/durations.ts';
import { filesOfShard, parseShard, type Shard } from './sharding/shards.ts';

const reportSchema = z.object({
  numPassedTests: z.number(),
  numFailedTests: z.number(),
  numTotalTests: z.number(),
  testResults: z.array(
    z.object({
      name: z.string(),
      message: z.string().default(''),
      assertionResults: z.array(
        z.object({
          fullName: z.string(),
          status: z.string(),
          failureMessages: z.array(z.string()).nullish(),
          duration: z.number().nullish(),
        }),
      ),
    }),
  ),
});
/** The script `check` in package.json lists all checks in order. */
const manifestSchema = z.object({ scripts: z.object({ check: z.string() }) });
/** The duration of every test in all suites. */
const durations: { name: string; ms: number }[] = [];
/**
 * The failure messages. They are repeated at the end, because people read only the end of a long
 * log.
 */
const failures: string[] = [];
const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

/** Runs a command with this process's terminal and returns its exit status. */
function run([command = '', ...args]: readonly string[]): Promise<number> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: 'inherit' });
    child.on('error', reject);
    child.on('exit', (code) => resolve(code ?? 1));
  });
}

/**
 * Runs one check command. Returns the counts [passed, failed], one of which is 1. The check has a low
 * priority, so that it does not delay the tests that run meanwhile.
 */
async function runCheck(line: string): Promise<[number, number]> {
  const { exitCode, stdout, stderr } = await capture(['nice', '-n', '19', ...line.split(' ')]);
  print(`\n== ${line}\n${stdout}${stderr}`);
  if (exitCode === 0) return [1, 0];
  failures.push(`${line}\n${stdout}${stderr}`);
  return [0, 1];
}

async function runChecks(lines: readonly string[]): Promise<[number, number][]> {
  const counts: [number, number][] = [];
  for (const line of lines) counts.push(await runCheck(line));
  return counts;
}

/** Builds `dist`, which the tests of the web UI load, and returns the path of the unpacked package. */
async function buildPackage(directory: string, command: (...argv: string[]) => string[]): Promise<string> {
  await output(command('npm', 'run', 'build'));
  await output(command('npm', 'pack', '--ignore-scripts', '--pack-destination', directory));
  await output(command('tar', '-xzf', join(directory, `covey-${version}.tgz`), '-C', directory));
  return join(directory, 'package');
}

/**
 * Runs a test suite and returns the counts [passed, failed]. A suite that cannot run is counted as
 * one failure.
 */
async function runSuite(
  name: string,
  filters: readonly string[],
  machine?: TemporaryMachine,
): Promise<[number, number]> {
  const command = (...argv: string[]): string[] => machine?.command(argv) ?? argv;
  print(`\n== ${name} tests`);
  const directory = await output(command('mktemp', '-d', '-t', 'covey-test-XXXXXX'));
  const file = join(directory, 'report.json');
  try {
    const env = name === 'integration' ? [`TEST_PACKAGE=${await buildPackage(directory, command)}`] : [];
    const reporters = [
      '--reporter=default',
      '--reporter=./test/sharding/reporter.ts',
      '--reporter=json',
      `--outputFile.json=${file}`,
    ];
    // The pattern also selects `unit-isolated`.
    const vitest = ['vitest', 'run', '--project', `${name}*`, ...reporters, ...filters];
    const status = await run(command('env', ...env, ...vitest));
    const found = reportSchema.parse(JSON.parse(await output(command('cat', file))));
    const { numPassedTests: passed, numTotalTests: total } = found;
    for (const { name: path, message, assertionResults } of found.testResults) {
      const file = relative(process.cwd(), path);
      if (message) failures.push(`${file}\n${message}`);
      for (const { fullName, status, failureMessages, duration } of assertionResults) {
        durations.push({ name: `${file}: ${fullName}`, ms: duration ?? 0 });
        if (status !== 'passed')
          failures.push([`${file}: ${fullName} (${status})`, ...(failureMessages ?? [])].join('\n'));
      }
    }
    const failed = total - passed;
    if (status === 0 || failed > 0) return [passed, failed];
    failures.push(`${name} tests: vitest ended with ${status}, though no test failed`);
    return [passed, 1];
  } catch (error) {
    failures.push(`The ${name} tests did not run: ${String(error)}`);
    return [0, 1];
  } finally {
    await output(command('rm', '-rf', directory));
  }
}

/** Runs `work` with a temporary machine. A machine that does not start is counted as one failure. */
async function withTemporaryMachine(
  work: (machine: TemporaryMachine) => Promise<[number, number][]>,
): Promise<[number, number][]> {
  print('\n== This user is not root on Debian, so the next tests run on a temporary machine');
  let machine: TemporaryMachine | undefined;
  try {
    machine = await startTemporaryMachine(print);
    return await work(machine);
  } catch (thrown) {
    const { message, hint = '' } = asCoveyError(thrown);
    failures.push(`The tests did not run on a temporary machine: ${message} ${hint}`);
    return [[0, 1]];
  } finally {
    await machine?.remove();
  }
}

/** Checks that the tests removed everything that they created, even if they failed. */
async function checkLeftovers(before: ReadonlySet<string>): Promise<[number, number]> {
  print('\n== what is left behind');
  const left = [...(await listTestResources())].filter((trace) => !before.has(trace));
  print(left.length === 0 ? 'nothing' : left.join('\n'));
  if (left.length === 0) return [1, 0];
  failures.push(`left behind: ${left.join(', ')}`);
  return [0, 1];
}

/** Returns the test files of a shard, by suite. */
async function testsOfShard(shard: Shard): Promise<Map<string, string[]>> {
  const listed = z
    .array(z.object({ file: z.string(), projectName: z.string() }))
    .parse(JSON.parse(await output(['vitest', 'list', '--filesOnly', '--json'])));
  const suites = new Map(
    listed.map(({ file, projectName }) => [
      relative(process.cwd(), file),
      projectName.replace(/-isolated$/, ''),
    ]),
  );
  const { files, seconds } = filesOfShard(expectedDurations([...suites.keys()]), shard);
  print(
    `shard ${shard.number}/${shard.count}: ${files.length} files, about ${Math.ceil(seconds / 60)} minutes`,
  );
  return Map.groupBy(files, (file) => suites.get(file) ?? '');
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    full: { type: 'boolean' },
    changed: { type: 'boolean' },
    shard: { type: 'string' },
  },
});
if (values.shard !== undefined && (!values.full || values.changed || positionals.length > 0))
  throw new Error('--shard takes no suite or file name, and works only with test:full.');
// The other tests and the lab need Linux, so on macOS the complete run takes place on the machine.
if (process.platform !== 'linux')
  process.exit(
    await run([process.execPath, 'lab/main.ts', 'once', 'node', 'test/run.ts', ...process.argv.slice(2)]),
  );
const shard = parseShard(values.shard ?? '1/1');
const changedTests = values.changed ? await testsOfChanges(positionals[0] ?? 'HEAD') : undefined;
const [only, ...fileFilters] = changedTests ? [] : positionals;
/** This mode skips the long files that vitest.config.ts lists. Without it, every file may run. */
const modeFlags = values.full || changedTests || fileFilters.length > 0 ? [] : ['--mode=short'];
/** The files to run, by suite. Undefined if the mode and the file names decide. */
const selected = values.shard === undefined ? changedTests : await testsOfShard(shard);
// The proxy tests and the other integration tests spend half their time waiting, so they run in
// parallel.
const groups = [['unit'], ['integration', 'proxies'], ['e2e'], ...(values.full ? [['full']] : [])];
const startedAt = Date.now();
const results: [number, number][] = [];
// Start Docker first, so that the leftovers of earlier runs are part of the baseline.
if (!only) await ensureDocker(print);
const before = only || changedTests ? undefined : await listTestResources();
// Download the lab's packages while the checks and the first tests use the CPU. After a failure,
// the tests that need the lab retry.
const prepared = before && prepare({ log: print }).catch((thrown) => print(`lab: ${thrown}`));
// The same applies to WordPress, whose images need the lab's base image. A shard may not use them.
const preparedApps =
  values.shard === undefined &&
  prepared?.then(() => buildAppImages('wordpress')).catch((thrown) => print(`WordPress: ${thrown}`));
const { scripts } = manifestSchema.parse(JSON.parse(await readFile('package.json', 'utf8')));
const checks = (!only || only === 'check') && shard.number === 1 ? scripts.check.split(' && ') : [];
// The first check generates code that the tests import. The others use the time in which tests wait.
results.push(...(await runChecks(checks.slice(0, 1))));
const checked = runChecks(checks.slice(1));
for (const group of groups) {
  if (group.includes('integration')) await prepared;
  // The lab tests measure time, so nothing runs beside them.
  if (group.includes('e2e')) await Promise.all([preparedApps, checked]);
  const suiteNames = group.filter((name) => (selected ? selected.get(name)?.length : !only || only === name));
  const runGroup = (machine?: TemporaryMachine) =>
    Promise.all(
      suiteNames.map((name) =>
        runSuite(name, [...(selected?.get(name) ?? fileFilters), ...modeFlags], machine),
      ),
    );
  const needsMachine =
    group.includes('integration') && suiteNames.length > 0 && !(host.isRoot && host.isDebian);
  results.push(...(await (needsMachine ? withTemporaryMachine(runGroup) : runGroup())));
}
results.push(...(await checked));
if (before) results.push(await checkLeftovers(before));
// In CI, remove the lab too.
if (process.env.CI) await down({ log: print });
const passed = results.reduce((sum, [each]) => sum + each, 0);
const failed = results.reduce((sum, [, each]) => sum + each, 0);
print('\n== the slowest ten tests');
for (const { name, ms } of durations.toSorted((a, b) => b.ms - a.ms).slice(0, 10))
  print(`${(ms / 1000).toFixed(1)} s  ${name}`);
if (failures.length > 0)
  print(`\n== what failed\n${failures.map((each) => each.slice(0, 1500)).join('\n\n')}`);
print(`\n${((Date.now() - startedAt) / 60_000).toFixed(1)} minutes`);
print(`${passed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
