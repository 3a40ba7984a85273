/**
 * Calls `listener` for the first SIGINT or SIGTERM. A second one terminates the process. Returns a
 * function that stops listening.
 */
export function onStopSignal(listener: () => void): () => void {
  const remove = () => void process.off('SIGINT', handle).off('SIGTERM', handle);
  function handle(): void {
    // While a child process runs, execa terminates this process if the signal has no other listener.
    // `process.once` would remove this one before that check.
    queueMicrotask(remove);
    listener();
  }
  process.on('SIGINT', handle).on('SIGTERM', handle);
  return remove;
}
