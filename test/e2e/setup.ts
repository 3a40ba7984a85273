import { up } from '../../lab/lab.ts';

/** Starts one lab of three machines for all test files. It stays up for the next run. */
export async function setup(): Promise<void> {
  await up(3, { log: (line) => process.stderr.write(`lab: ${line}\n`) });
}
