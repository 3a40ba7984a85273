import { randomUUID } from 'node:crypto';
import { lockKey } from '../../../app/keys.ts';
import { describeLockHolder } from '../../../consul/lock-holder.ts';
import type { EngineContext } from '../../../engine/context.ts';
import type { Fences } from '../../../engine/guards/fences.ts';
import type { StepTurns } from '../../../engine/guards/turns.ts';
import { recoverOperation } from '../../../engine/operations/recover.ts';
import { asCoveyError } from '../../../lib/errors.ts';

interface CopyLockRequest {
  app: string;
  by: string;
  /** Cancels only the wait for the lock. Once files are being written, finishing is safer. */
  signal: AbortSignal;
  warn: (message: string) => void;
}

/** Runs `work` while no operation can snapshot, move or revert the app's volumes. */
export type WithCopyLock = <T>(
  request: CopyLockRequest,
  work: (signal: AbortSignal) => Promise<T>,
) => Promise<T>;

/**
 * If the lock is lost, the first step of the next operation on this node aborts `work` and waits
 * for it. No write can therefore land after that operation's snapshot.
 * @param deps.stopping aborts when the peer stops
 */
export function createCopyLock(deps: {
  engine: EngineContext;
  fences: Pick<Fences, 'pass'>;
  turns: StepTurns;
  stopping: AbortSignal;
}): WithCopyLock {
  const { engine, fences, turns, stopping } = deps;
  const { node, logger } = engine;
  return async ({ app, by, signal, warn }, work) => {
    const requestId = randomUUID();
    const holder = { node, operation: 'cp', requestId, since: new Date().toISOString(), by, endsSoon: true };
    const lock = await engine.acquire(lockKey(app), holder, {
      wait: true,
      signal,
      onWaiting: (other) => warn(`Waiting for ${app}, which is ${describeLockHolder(other)}.`),
    });
    try {
      const { fence } = lock;
      // The undo of an interrupted operation would revert the volumes, and the copy with them.
      await recoverOperation(engine, {
        app,
        lock,
        waitsForAllNodes: false,
        isMasterLost: false,
        performer: engine.performerFor({ app, id: requestId, fence }),
        onChange: () => undefined,
        logger,
      });
      await fences.pass(app, fence);
      return await turns.take({ app, fence, undoes: false }, AbortSignal.any([lock.signal, stopping]), work);
    } finally {
      await lock.release().catch((thrown: unknown) => {
        logger.warn(
          { app },
          `Cannot release the lock before its session expires: ${asCoveyError(thrown).message}`,
        );
      });
    }
  };
}
