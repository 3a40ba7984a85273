import { z } from 'zod';
import { MASTER, runOnNode, SLAVE, STORE } from '../replication/lab-apps.ts';
import type { Cleanup } from '../routes/cleanup.ts';

/** This node has none of the volumes, so it shows what a peer does anyway. */
const CONTROL = 'node3';

/** A firewall rule without an action, which only counts new connections to other peers. */
const COUNTING_RULE = 'OUTPUT ! -o lo -p tcp --syn --dport 7700 -m comment --comment bench-soak'.split(' ');

const SCRIPT = `
peer=$(pgrep --oldest --parent "$(docker inspect --format '{{.State.Pid}}' covey-peer)")
echo peerPid $peer
echo snapshots $(ls "$1/snapshots" | grep -c ^benchsoak)
echo metadataBytes $(btrfs filesystem df --raw "$1" | sed -n 's/^Metadata.*used=//p')
awk '/^RssAnon/ { print "memoryKib", $2 }' /proc/$peer/status
awk '{ print "childPageFaults", $11 }' /proc/$peer/stat
awk '{ print "storeWrites", $5 }' "/sys/class/block/$(basename "$(df --output=source "$1" | tail -1)")/stat"
echo stateWrittenAt $(find /var/lib/covey -maxdepth 1 '(' -name replication.json -o -name pins.json ')' -printf '%T@\\n' | sort | tail -1) 0
iptables -w -nvxL OUTPUT | awk '/bench-soak/ { print "connections", $1 }'
consul info | awk '/commit_index/ { print "raftIndex", $3 }'`;

const nodeSchema = z.record(
  z.enum([
    'peerPid',
    'snapshots',
    'metadataBytes',
    'memoryKib',
    'childPageFaults',
    'storeWrites',
    'stateWrittenAt',
    'connections',
    'raftIndex',
  ]),
  z.coerce.number(),
);

const volumesSchema = z.object({
  volumes: z.array(z.object({ volume: z.string(), lagMs: z.coerce.number(), intervalMs: z.coerce.number() })),
});

export type SoakSample = Record<'master' | 'slave' | 'control', z.output<typeof nodeSchema>> & {
  /** In Unix milliseconds. */
  at: number;
  /** The number of volumes whose replica is missing, or older than two intervals and a minute. */
  lateReplicas: number;
};

export async function startCountingConnections(cleanup: Cleanup): Promise<void> {
  for (const node of [MASTER, SLAVE, CONTROL]) {
    await runOnNode(node, ['iptables', '-w', '-I', ...COUNTING_RULE]);
    cleanup.add(() => runOnNode(node, ['iptables', '-w', '-D', ...COUNTING_RULE]));
  }
}

export async function sampleCluster(signal: AbortSignal): Promise<SoakSample> {
  const sampleNode = async (node: string) => {
    const output = await runOnNode(node, ['sh', '-ec', SCRIPT, 'sh', STORE], { signal });
    return nodeSchema.parse(Object.fromEntries(output.split('\n').map((line) => line.split(' '))));
  };
  const at = Date.now();
  const [master, slave, control] = await Promise.all([
    sampleNode(MASTER),
    sampleNode(SLAVE),
    sampleNode(CONTROL),
  ]);
  const { volumes } = volumesSchema.parse(
    JSON.parse(await runOnNode(CONTROL, ['covey', 'volume', 'list', '--json'], { signal })),
  );
  const late = volumes.filter(
    ({ volume, lagMs, intervalMs }) =>
      volume.startsWith('benchsoak') && (lagMs < 0 || lagMs > Math.max(2 * intervalMs, 60_000)),
  );
  return { at, master, slave, control, lateReplicas: late.length };
}
