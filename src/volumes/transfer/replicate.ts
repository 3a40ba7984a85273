import type { VolumeStore } from '../store.ts';
import { isSnapshotOfCurrentVolume, isVolumeUnchangedSince } from '../unchanged.ts';
import { type HandOffOptions, handOff } from './handoff.ts';
import type { SentSnapshot } from './send.ts';

export interface ReplicateOptions extends Omit<HandOffOptions, 'store' | 'snapshot'> {
  store: HandOffOptions['store'] & Pick<VolumeStore, 'root' | 'volumePath'>;
  /** The maximum age of the state that is sent, in milliseconds. */
  every: number;
  /** A snapshot that an earlier attempt created but could not send, and its time. */
  pending: { snapshot: string; at: number } | null;
  /** Called for a new snapshot before it is sent. */
  onSnapshot: (created: { snapshot: string; at: number }) => Promise<void>;
}

/**
 * Runs one round of replication. Afterwards the other node has the state that the volume had at the
 * returned time `at`, in unix milliseconds.
 *
 * If the volume is unchanged since the newest common snapshot, no snapshot is created and no data
 * is sent. That snapshot is offered again, and the other node confirms that it has it. The offer is
 * necessary because the other node may have lost its copy, and a replica that is wrongly assumed to
 * exist is worse than none.
 *
 * Failed attempts do not accumulate snapshots. An unsent snapshot is sent again if it is recent
 * enough or the volume is unchanged, but never if a restore has replaced its state.
 *
 * Errors: those of `handOff`.
 */
export async function replicateVolume(options: ReplicateOptions): Promise<SentSnapshot & { at: number }> {
  const { snapshot, at } = await chooseSnapshot(options);
  return { ...(await handOff({ ...options, snapshot })), at };
}

async function chooseSnapshot(options: ReplicateOptions): Promise<{ snapshot: string; at: number }> {
  const { store, pins, volume, to, every, signal, onSnapshot } = options;
  const at = Date.now();
  const isUnchanged = (snapshot: string) => isVolumeUnchangedSince(store, volume, snapshot, { signal });
  const common = pins.common(volume, to).at(-1);
  if (common !== undefined && (await isUnchanged(common))) return { snapshot: common, at };
  const pending = await existingPending(options);
  if (pending && (await isUnchanged(pending.snapshot))) return { ...pending, at };
  if (
    pending &&
    at - pending.at < every &&
    (await isSnapshotOfCurrentVolume(store, volume, pending.snapshot, { signal }))
  )
    return pending;
  const created = { snapshot: await store.snapshot(volume, { signal }), at };
  await onSnapshot(created);
  return created;
}

/** Returns the pending snapshot, or null if there is none or it has been deleted. */
async function existingPending({ store, volume, pending }: ReplicateOptions) {
  if (pending === null) return null;
  const all = await store.snapshots(volume);
  return all.some(({ name }) => name === pending.snapshot) ? pending : null;
}
