import type { VolumeStore } from '../store.ts';
import { sendVolumeResumably } from './first-copy.ts';
import { createTransferMeter, type TransferProgress } from './progress.ts';
import { type SendVolumeOptions, type SentSnapshot, sendVolume } from './send.ts';

export interface HandOffOptions extends Omit<SendVolumeOptions, 'store' | 'snapshot' | 'meter' | 'inParts'> {
  store: SendVolumeOptions['store'] & Pick<VolumeStore, 'snapshot'>;
  volume: string;
  /**
   * An existing snapshot to send, if a round is repeated. By default, a new snapshot is created.
   */
  snapshot?: string | undefined;
  onProgress?: ((progress: TransferProgress) => void) | undefined;
  /** The size of the smallest part of an initial copy, in bytes. Tests override it. */
  leastPart?: number | undefined;
}

/**
 * Runs one round of handing a volume to another node: creates a snapshot and sends it. The first
 * round is a full copy unless the nodes have a common snapshot. Later rounds send only the changes.
 * The snapshot is retained even if sending fails, because the other node may have received it
 * anyway.
 * Errors: `not-found` if the volume does not exist, and those of `sendVolume`.
 */
export async function handOff({
  volume,
  onProgress = () => undefined,
  ...options
}: HandOffOptions): Promise<SentSnapshot> {
  const { store, signal } = options;
  const snapshot = options.snapshot ?? (await store.snapshot(volume, { signal }));
  const meter = createTransferMeter(onProgress);
  try {
    // The next replication would delete the parts of a background transfer.
    const send = options.background ? sendVolume : sendVolumeResumably;
    return await send({ ...options, snapshot, meter });
  } finally {
    meter.stop();
  }
}
