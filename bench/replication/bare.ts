import { setTimeout as pause } from 'node:timers/promises';
import type { Cleanup } from '../routes/cleanup.ts';
import { deleteSubvolumesAt, MASTER, runOnNode, SLAVE, STORE } from './lab-apps.ts';

const DEFAULT_NAME = 'bench-bare';

export const BARE_REPLICA_PREFIX = `${STORE}/${DEFAULT_NAME}/done@`;

const SEND =
  'exec 3>&1 > "$1"; date +%s%N >&3; btrfs -q subvolume snapshot -r "$2" "$3" >&2; snapshot=$3; shift 3; btrfs send -q "$@" "$snapshot"';
/** The link shows the sampler that the snapshot is complete and on disk. */
const RECEIVE = 'btrfs -q receive "$2" < "$1"; sync -f "$2"; date +%s%N; ln -s "data@$3" "$2/done@$3"';

/** Replicates a volume with `btrfs` alone, which is the least that replication by snapshots costs. */
export async function openBareReplication(volume: string, cleanup: Cleanup, name = DEFAULT_NAME) {
  const directory = `${STORE}/${name}`;
  // All lab machines mount this directory, so the stream needs neither a network nor encryption.
  const pipe = `/store/${name}.pipe`;
  cleanup.add(async () => {
    await deleteSubvolumesAt(`${directory}/data@`);
    for (const node of [MASTER, SLAVE]) await runOnNode(node, ['rm', '-rf', directory, pipe]);
  });
  for (const node of [MASTER, SLAVE]) await runOnNode(node, ['mkdir', directory]);
  await runOnNode(MASTER, ['mkfifo', pipe]);
  let parent: string[] = [];

  /** Returns the milliseconds from the snapshot to the end of the sync. The nodes share one clock. */
  async function once(): Promise<number> {
    const stamp = `${Date.now()}`;
    const snapshot = `${directory}/data@${stamp}`;
    const [startedAt, endedAt] = await Promise.all([
      runOnNode(MASTER, ['sh', '-ec', SEND, 'sh', pipe, `${STORE}/volumes/${volume}`, snapshot, ...parent]),
      runOnNode(SLAVE, ['sh', '-ec', RECEIVE, 'sh', pipe, directory, stamp]),
    ]);
    parent = ['-p', snapshot];
    return (Number(endedAt) - Number(startedAt)) / 1e6;
  }

  async function repeat(intervalMs: number, durationMs: number, signal: AbortSignal): Promise<void> {
    const end = Date.now() + durationMs;
    // On average, covey's first round also starts after half an interval.
    for (let due = Date.now() + intervalMs / 2; Math.max(due, Date.now()) < end;) {
      await pause(Math.max(0, due - Date.now()), undefined, { signal });
      due = Date.now() + intervalMs;
      await once();
    }
  }
  return { once, repeat };
}
