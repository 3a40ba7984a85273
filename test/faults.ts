// Runs a fault suite: `npm run test:faults -- [--of SUITE] [--strikes WORDS,WORDS] [--seed N]
// [--rounds N] [--apps N] [--busy PERCENT]`. `--strikes` selects faults by name.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { FAULT_SUITES } from './fault-suites.ts';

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
const files = FAULT_SUITES.get(of);
if (files === undefined)
  throw new Error(`--of: expected ${[...FAULT_SUITES.keys()].join(' or ')}, got ${of}`);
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
