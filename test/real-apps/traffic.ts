import { setTimeout as sleep } from 'node:timers/promises';

const PAUSE_MS = 100;

/** Repeats `visit` while `operation` runs, and once more afterwards. Returns the errors of the visits. */
export async function failuresDuring(
  operation: () => Promise<unknown>,
  visit: () => Promise<unknown>,
): Promise<string[]> {
  const failures: string[] = [];
  const visitOnce = () => visit().catch((thrown) => failures.push(`${thrown}`));
  let isDone = false;
  const visiting = (async () => {
    for (; !isDone; await sleep(PAUSE_MS)) await visitOnce();
    await visitOnce();
  })();
  try {
    await operation();
  } finally {
    isDone = true;
    await visiting;
  }
  return failures;
}
