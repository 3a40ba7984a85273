import { asCoveyError, CoveyError } from '../../lib/errors.ts';

/**
 * Runs `work` for all machines at once, and waits for all of them even if one fails.
 * @throws CoveyError with the messages and hints of all failures
 */
export async function onAllMachines<Machine, Result>(
  machines: readonly Machine[],
  work: (machine: Machine) => Promise<Result>,
): Promise<Result[]> {
  const results = await Promise.allSettled(machines.map(work));
  const errors = results.flatMap((result) =>
    result.status === 'rejected' ? [asCoveyError(result.reason)] : [],
  );
  const [first] = errors;
  if (first === undefined)
    return results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  const hint = [...new Set(errors.flatMap((error) => error.hint ?? []))].join('\n');
  const message = [...new Set(errors.map((error) => error.message))].join('\n');
  // The messages of the machines' own errors.
  throw new CoveyError(first.code, message, { cause: first, ...(hint && { hint }) });
}
