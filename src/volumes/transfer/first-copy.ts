import { asCoveyError } from '../../lib/errors.ts';
import { assertSnapshotName } from '../snapshot-name.ts';
import type { CutPoint } from './cuts.ts';
import {
  createSnapshotParts,
  findReusableParts,
  MIN_PART_BYTES,
  nameSnapshotParts,
  removeSnapshotParts,
} from './parts.ts';
import { type SendVolumeOptions, type SentSnapshot, sendVolume } from './send.ts';

/**
 * Like `sendVolume`, but splits a large initial copy into parts. An interrupted copy then resumes
 * near the point where it stopped, even with a newer snapshot of the volume. If the snapshot cannot
 * be split, it is sent in one piece. Errors: those of `sendVolume`.
 */
export async function sendVolumeResumably({
  leastPart = MIN_PART_BYTES,
  ...options
}: Omit<SendVolumeOptions, 'inParts'> & { leastPart?: number | undefined }): Promise<SentSnapshot> {
  const { store, pins, snapshot, signal, log } = options;
  const { volume } = assertSnapshotName(snapshot);
  const listSnapshots = () => store.snapshots(volume, { parts: true });

  /** Sends the parts that precede the complete snapshot. Calls `on` before and after each part. */
  async function sendParts(
    cuts: CutPoint[],
    parent: string | null,
    on: (event: 'begun' | 'landed') => void,
  ): Promise<void> {
    using _parent = pins.hold(parent === null ? [] : [parent]);
    const existing = await listSnapshots();
    const source = existing.find(({ name }) => name === snapshot);
    const reusable = source ? findReusableParts(source, cuts, existing) : null;
    const parts = reusable ?? nameSnapshotParts(volume, cuts, existing);
    using _parts = pins.hold(parts.map(({ name }) => name));
    // Parts that an earlier attempt created beyond the parent are recreated, in smaller steps.
    await removeSnapshotParts(options, existing);
    try {
      if (!reusable) await createSnapshotParts(store, snapshot, parts, signal);
    } catch (thrown) {
      if (signal?.aborted) throw thrown;
      log.warn(
        { err: asCoveyError(thrown), snapshot },
        `Sending snapshot ${snapshot} in one piece because it could not be split into parts`,
      );
      return;
    }
    for (const { name } of parts) {
      on('begun');
      await sendVolume({ ...options, snapshot: name, passing: true });
      on('landed');
    }
  }

  async function send(cuts: CutPoint[], parent: string | null): Promise<SentSnapshot> {
    const events = new Set<string>();
    try {
      await sendParts(cuts, parent, (event) => events.add(event));
      return { ...(await sendVolume(options)), parent };
    } catch (thrown) {
      const error = asCoveyError(thrown);
      const involvesParts = parent !== null || events.has('begun');
      // The parts do not cause a lost connection, a full disk or a rejection, so starting over
      // would not help. An attempt that made progress leaves the rest to the next attempt.
      if (error.code !== 'failed' || !involvesParts || events.has('landed')) throw error;
      log.warn(
        { err: error, snapshot },
        `Sending snapshot ${snapshot} from the start because the transfer could not be resumed`,
      );
      await removeSnapshotParts(options, await listSnapshots());
      return sendVolume(options);
    }
  }

  return sendVolume({ ...options, inParts: { minPartBytes: leastPart, send } });
}
