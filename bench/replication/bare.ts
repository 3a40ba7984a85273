import { setTimeout as pause } from 'node:timers/promises';
import type { Cleanup } from '../routes/cleanup.ts';
import { deleteSubvolumesAt, MASTER, runOnNode, SLAVE, STORE } from './lab-apps.ts';

const DIRECTORY = `${STORE}/bench-bare`;
/** All lab machines mount this directory, so the stream needs neither a network nor encryption. */
const PIPE = '/store/bench-bare.pipe';

export const BARE_REPLICA_PREFIX = `${DIRECTORY}/done@`;

const SEND =
  'exec > "$1"; btrfs -q subvolume snapshot -r "$2" "$3" >&2; snapshot=$3; shift 3; btrfs send -q "$@" "$snapshot"';
/** The link shows the sampler that the snapshot is complete and on disk. */
const RECEIVE = 'btrfs -q receive "$2" < "$1"; sync -f "$2"; ln -s "data@$3" "$2/done@$3"';

/** Replicates a volume with `btrfs` alone, which is the least that replication by snapshots costs. */
export async function openBareReplication(volume: string, cleanup: Cleanup) {
  cleanup.add(async () => {
    await deleteSubvolumesAt(`${DIRECTORY}/data@`);
    for (const node of [MASTER, SLAVE]) await runOnNode(node, ['rm', '-rf', DIRECTORY, PIPE]);
  });
  for (const node of [MASTER, SLAVE]) await runOnNode(node, ['mkdir', DIRECTORY]);
  await runOnNode(MASTER, ['mkfifo', PIPE]);
  let parent: string[] = [];

  async function once(): Promise<void> {
    const stamp = `${Date.now()}`;
    const snapshot = `${DIRECTORY}/data@${stamp}`;
    await Promise.all([
      runOnNode(MASTER, ['sh', '-ec', SEND, 'sh', PIPE, `${STORE}/volumes/${volume}`, snapshot, ...parent]),
      runOnNode(SLAVE, ['sh', '-ec', RECEIVE, 'sh', PIPE, DIRECTORY, stamp]),
    ]);
    parent = ['-p', snapshot];
  }

  async function repeat(intervalMs: number, durationMs: number, signal: AbortSignal): Promise<void> {
    const end = Date.now() + durationMs;
    // On average, covey's first round also starts after half an interval.
    for (let due = Date.now() + intervalMs / 2; Math.max(due, Date.now()) < end; ) {
      await pause(Math.max(0, due - Date.now()), undefined, { signal });
      due = Date.now() + intervalMs;
      await once();
    }
  }
  return { once, repeat };
}
