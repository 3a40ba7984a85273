// Random fault injection: `npm run test:faults -- [--seed N] [--rounds N] [--apps N] [--busy PERCENT]`. Resumes the
// last run with the same seed until the total number of rounds is reached, and reports what
// happened to the writes that the apps acknowledged.
// `--of databases`, `--of postgres` or `--of mariadb` instead makes a clustered database lose its
// leader once per round. `--strikes WORDS,WORDS` selects faults by name.
// `--of nodes` breaks and loses nodes, Consul agents and the DNS provider in a lab of five nodes.
// `--of matrix` injects every fault at every step of a move and a partial deploy, without randomness.
// `--of power` cuts the power of masters and replicas, once per round.
// `--of conversion` injects every fault into the conversion of a PostgreSQL database.
// `--of degraded` compares real apps with plain Compose on paused, starved and stalled servers.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { parseArgs } from 'node:util';

const [postgres, mariadb] = ['test/e2e/databases/postgres.test.ts', 'test/e2e/databases/mariadb.test.ts'];
const TESTS = new Map([
  ['apps', ['test/full/faults.test.ts']],
  ['nodes', ['test/full/node-loss/random-faults.test.ts']],
  ['matrix', ['test/full/matrix.test.ts', 'test/full/partial-matrix.test.ts']],
  ['power', ['test/full/power-cuts/power-cuts.test.ts']],
  ['conversion', ['test/full/real-apps/postgres-upgrade.test.ts']],
  ['degraded', ['test/full/degraded/degraded.test.ts']],
  ['databases', [postgres, mariadb]],
  ['postgres', [postgres]],
  ['mariadb', [mariadb]],
]);

const {
  values: { of, strikes, ...values },
} = parseArgs({
  options: {
    of: { type: 'string', default: 'apps' },
    strikes: { type: 'string', default: '' },
    seed: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '1000' },
    apps: { type: 'string', default: '16' },
    busy: { type: 'string', default: '40' },
  },
});
for (const [name, value] of Object.entries(values)) {
  if (!/^[1-9]\d{0,8}$/.test(value))
    throw new Error(`--${name}: expected a whole number above 0, got ${value}`);
}
const files = TESTS.get(of);
if (files === undefined) throw new Error(`--of: expected ${[...TESTS.keys()].join(' or ')}, got ${of}`);
const env = {
  ...process.env,
  COVEY_FAULTS_OF: of,
  COVEY_SEED: values.seed,
  COVEY_ROUNDS: values.rounds,
  COVEY_APPS: values.apps,
  COVEY_BUSY_PERCENT: values.busy,
  COVEY_STRIKES: strikes,
};
// The paths come first, because vitest would parse a path after an option as its value.
const test = [...files, '--project=e2e', '--project=full', '--disable-console-intercept'];
if (of === 'matrix' && strikes !== '') test.push(`--testNamePattern=${RegExp.escape(strikes)}`);
const tests = spawn('vitest', ['run', ...test], { stdio: 'inherit', env });
const [status] = await once(tests, 'exit');
process.exitCode = status ?? 1;
