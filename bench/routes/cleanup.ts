/**
 * A stack of cleanup steps. They run in reverse order when the benchmark finishes, fails or is
 * interrupted.
 */
export interface Cleanup {
  add(undo: () => unknown): void;
  run(): Promise<void>;
}

export function createCleanup(): Cleanup {
  const undos: (() => unknown)[] = [];
  const run = async () => {
    const failures: unknown[] = [];
    for (let undo = undos.pop(); undo; undo = undos.pop()) {
      try {
        await undo();
      } catch (thrown) {
        failures.push(thrown);
      }
    }
    if (failures.length > 0) throw new AggregateError(failures, 'Not everything was stopped.');
  };
  return { add: (undo) => undos.push(undo), run };
}

/**
 * Returns a signal that aborts on the first SIGINT or SIGTERM, so that the benchmark stops and
 * cleans up. Further signals are ignored, because `timeout` and npm deliver each signal twice.
 */
export function stopSignal(): AbortSignal {
  const stopping = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM'] as const)
    process.on(name, () => stopping.abort(new Error(`stopped by ${name}`)));
  return stopping.signal;
}
