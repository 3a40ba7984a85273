import * as lab from '../../lab/lab.ts';
import type { Progress__Output } from '../../src/generated/covey/v1/Progress.ts';

/** The duration of each step of an operation, in the order in which they finished. */
export type StepTimes = { title: string; ms: number }[];

/** Runs a command on a lab node and returns its output. Throws if the command fails. */
export async function execOn(node: string, argv: readonly string[], signal?: AbortSignal): Promise<string> {
  const { stdout, stderr, exitCode } = await lab.exec(node, argv, {
    timeout: 1_800_000,
    ...(signal && { signal }),
  });
  if (exitCode !== 0)
    throw new Error(`${argv.join(' ')} on ${node} exited with status ${exitCode}: ${stderr}`);
  return stdout;
}

/** Runs an operation with the CLI. The default node is neither master nor slave. */
export async function runOperation(args: string[], signal: AbortSignal, node = 'node3'): Promise<StepTimes> {
  return stepTimesOf(await execOn(node, ['covey', ...args, '--json'], signal));
}

/** Returns the finished steps in the output of an operation with `--json`. */
export function stepTimesOf(output: string): StepTimes {
  return output
    .trim()
    .split('\n')
    .map((line) => (JSON.parse(line) as Progress__Output).step)
    .flatMap((step) => (step?.state === 'DONE' ? [{ title: step.title, ms: step.elapsedMs ?? 0 }] : []));
}
