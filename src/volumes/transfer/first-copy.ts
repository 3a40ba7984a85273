import { asCoveyError } from '../../lib/errors.ts';
import { assertSnapshotName } from '../snapshot-name.ts';
import type { Cut } from './cuts.ts';
import { clearParts, LEAST_PART, madeBefore, makeParts, namedParts } from './parts.ts';
import { type SendOptions, type Sent, sendVolume } from './send.ts';

/**
 * Sends a snapshot as `sendVolume` does, a big first copy in parts: one that broke off goes on
 * about where it was, also with a newer snapshot of the volume. Where that can't be, the snapshot
 * goes in one piece. Errors: as `sendVolume`.
 */
export async function sendResumably({
  leastPart = LEAST_PART,
  ...options
}: Omit<SendOptions, 'inParts'> & { leastPart?: number | undefined }): Promise<Sent> {
  const { store, pins, snapshot, signal, log } = options;
  const { volume } = assertSnapshotName(snapshot);
  const all = () => store.snapshots(volume, { parts: true });

  /**
   * Sends what comes before the snapshot itself. Tells of each part before it goes, and when it has
   * landed.
   */
  async function sendParts(
    cuts: Cut[],
    parent: string | null,
    on: (event: 'begun' | 'landed') => void,
  ): Promise<void> {
    using _parent = pins.hold(parent === null ? [] : [parent]);
    const before = await all();
    const whole = before.find(({ name }) => name === snapshot);
    const made = whole ? madeBefore(whole, cuts, before) : null;
    const parts = made ?? namedParts(volume, cuts, before);
    using _parts = pins.hold(parts.map(({ name }) => name));
    // Those that a former try made beyond the parent are made anew, in smaller steps.
    await clearParts(options, before);
    try {
      if (!made) await makeParts(store, snapshot, parts, signal);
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

  async function send(cuts: Cut[], parent: string | null): Promise<Sent> {
    const events = new Set<string>();
    try {
      await sendParts(cuts, parent, (event) => events.add(event));
      return { ...(await sendVolume(options)), parent };
    } catch (thrown) {
      const error = asCoveyError(thrown);
      const isOfParts = parent !== null || events.has('begun');
      // A lost connection, a full disk or a refusal is no fault of the parts. And one that got
      // further leaves the rest to the next try.
      if (error.code !== 'failed' || !isOfParts || events.has('landed')) throw error;
      log.warn(
        { err: error, snapshot },
        `Sending snapshot ${snapshot} from the start because the transfer could not be resumed`,
      );
      await clearParts(options, await all());
      return sendVolume(options);
    }
  }

  return sendVolume({ ...options, inParts: { least: leastPart, send } });
}
