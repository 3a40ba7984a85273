import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import type { VolumeStore } from '../store.ts';
import { sendVolumeResumably } from './first-copy.ts';
import { createParentFallback, type ParentFallback } from './parent-fallback.ts';
import { createTransferMeter, type TransferProgress } from './progress.ts';
import { type ParentPolicy, type SendVolumeOptions, type SentSnapshot, sendVolume } from './send.ts';

export interface HandOffOptions
  extends Omit<SendVolumeOptions, 'store' | 'snapshot' | 'meter' | 'inParts' | 'parents'> {
  store: SendVolumeOptions['store'] & Pick<VolumeStore, 'snapshot'>;
  volume: string;
  /**
   * An existing snapshot to send, if a round is repeated. By default, a new snapshot is created.
   */
  snapshot?: string | undefined;
  onProgress?: ((progress: TransferProgress) => void) | undefined;
  /** The size of the smallest part of an initial copy, in bytes. Tests override it. */
  leastPart?: number | undefined;
  /** The earlier failures of this volume's transfers to that node. By default, there are none. */
  fallback?: ParentFallback | undefined;
  /** Receives a message if the transfer uses another parent or a full copy, because increments fail. */
  onFallback?: ((message: string) => void) | undefined;
  /** The app may be down until the transfer ends, so it fails instead of falling back to a full copy. */
  isUrgent?: boolean | undefined;
}

/**
 * Runs one round of handing a volume to another node: creates a snapshot and sends it. The first
 * round is a full copy unless the nodes have a common snapshot. Later rounds send only the changes.
 * An increment that BTRFS rejects is retried as `ParentFallback` describes.
 * The snapshot is retained even if sending fails, because the other node may have received it
 * anyway.
 * Errors: `not-found` if the volume does not exist, and those of `sendVolume`.
 */
export async function handOff({ volume, ...options }: HandOffOptions): Promise<SentSnapshot> {
  const { store, signal, log, to, onProgress = () => undefined, fallback = createParentFallback() } = options;
  const snapshot = options.snapshot ?? (await store.snapshot(volume, { signal }));
  // The next replication would delete the parts of a background transfer.
  const send = options.background ? sendVolume : sendVolumeResumably;
  for (;;) {
    const meter = createTransferMeter(onProgress);
    const parents = createParentPolicy(fallback, { ...options, snapshot });
    try {
      const sent = await send({ ...options, snapshot, meter, parents });
      fallback.recordSuccess();
      return sent;
    } catch (thrown) {
      if (!parents.mayRetry()) throw thrown;
      log.warn(
        { err: asCoveyError(thrown), snapshot, to },
        `An increment of volume ${volume} failed, and is retried`,
      );
    } finally {
      meter.stop();
    }
  }
}

/** Returns the policy for one attempt. The fallback allows only a few retries. */
function createParentPolicy(
  fallback: ParentFallback,
  { snapshot, to, log, isUrgent, onFallback }: Omit<HandOffOptions, 'volume'> & { snapshot: string },
): ParentPolicy & { mayRetry(): boolean } {
  let mayRetry = false;
  let isAnnounced = false;
  return {
    usable: fallback.usableParents,
    mayRetry: () => mayRetry,
    onFailed(parent, error) {
      mayRetry = fallback.recordFailure(parent, error);
    },
    onChosen(parent) {
      const cause = fallback.cause();
      if (cause === undefined || isAnnounced) return;
      isAnnounced = true;
      const isFullCopy = parent === null || parent.kind === 'part';
      if (isFullCopy && isUrgent)
        throw new CoveyError(
          'failed',
          `Snapshot ${snapshot} needs a full copy to ${to}, which takes too long at this point. Its increments keep failing.`,
          { cause, hint: 'The next replication or move sends the full copy while the app runs.' },
        );
      const how = isFullCopy ? 'as a full copy' : `from snapshot ${parent.name}`;
      const message = `Sending ${snapshot} to ${to} ${how}, because its increments keep failing: ${singleLine(cause.message)}`;
      log.warn({ snapshot, to }, message);
      onFallback?.(message);
    },
  };
}
