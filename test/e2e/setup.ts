import { up } from '../../lab/lab.ts';

/** Starts one lab of three machines for all test files. It stays up for the next run. */
export async function setup(): Promise<void> {
  // This run may resume in a lab of five nodes, in which `up` would hang on a leftover fault.
  if (process.env.COVEY_FAULTS_OF === 'nodes') return;
  await up(3, { log: (line) => process.stderr.write(`lab: ${line}\n`) });
}
