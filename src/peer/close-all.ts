import { asCoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';

/** Calls the closers in order. A failure is logged and does not stop the remaining ones. */
export async function closeAll(closers: readonly (() => Promise<unknown>)[], logger: Logger): Promise<void> {
  for (const close of closers) {
    try {
      await close();
    } catch (thrown) {
      logger.warn(`Cannot shut down a component cleanly: ${asCoveyError(thrown).message}`);
    }
  }
}
