import { markdown } from '../markdown.ts';
import { median } from '../statistics.ts';
import type { SoakSample } from './sample.ts';

type Samples = readonly SoakSample[];

interface Quantity {
  name: string;
  of(window: Samples): number;
  /** The growth between the last two windows that is treated as level: a share, plus an amount. */
  share: number;
  amount?: number;
}

/** With this many windows, linear growth from zero adds 14% between the last two. */
export const SOAK_WINDOWS = 8;

const verdict = (isMet: boolean) => (isMet ? 'Met' : '**Missed**');
const span = (values: number[]) => Math.max(...values) - Math.min(...values);

const QUANTITIES: Quantity[] = [
  ...(['master', 'slave'] as const).flatMap((node): Quantity[] => [
    {
      name: `Snapshots, ${node} (peak)`,
      of: (all) => Math.max(...all.map((each) => each[node].snapshots)),
      share: 0.05,
    },
    {
      name: `BTRFS metadata, ${node} (peak, MiB)`,
      of: (all) => Math.max(...all.map((each) => each[node].metadataBytes)) / 2 ** 20,
      share: 0.05,
    },
    {
      name: `Peer memory, ${node} (median, MiB)`,
      of: (all) => median(all.map((each) => each[node].memoryKib)) / 1024,
      share: 0.05,
    },
  ]),
  {
    name: 'Consul writes per minute',
    of: (all) => (60_000 * span(all.map(({ master }) => master.raftIndex))) / span(all.map(({ at }) => at)),
    share: 0.05,
    // Consul writes network coordinates at irregular times.
    amount: 3,
  },
];

/** Returns each quantity per window. Its target is no growth between the last two windows. */
export function soakTable(samples: Samples, minutes: number): string {
  const size = (samples.length - 1) / SOAK_WINDOWS;
  const windows = Array.from({ length: SOAK_WINDOWS }, (_, index) =>
    samples.slice(index * size, (index + 1) * size + 1),
  );
  const levels = QUANTITIES.map(({ name, of, share, amount = 0 }) => {
    const values = windows.map(of);
    const [previous = 0, last = 0] = values.slice(-2);
    const target = `at most +${100 * share}%${amount > 0 ? ` +${amount}` : ''}`;
    return [
      name,
      ...values.map((value) => value.toFixed(0)),
      target,
      verdict(last <= previous * (1 + share) + amount),
    ];
  });
  // A stalled replication or a restarted peer would also look level.
  const zero = (name: string, of: Quantity['of']) => [
    name,
    ...windows.map((each) => `${of(each)}`),
    '0',
    verdict(of(samples) === 0),
  ];
  const ends = windows.map((_, index) => `${((index + 1) * minutes) / SOAK_WINDOWS}`);
  return markdown(
    ['Up to minute', ...ends, 'Target', 'Result'],
    [
      ...levels,
      zero('Late replicas', (all) => Math.max(...all.map(({ lateReplicas }) => lateReplicas))),
      zero(
        'Peer restarts',
        (all) => new Set(all.map(({ master, slave }) => `${master.peerPid} ${slave.peerPid}`)).size - 1,
      ),
    ],
  );
}

/** Returns the work between two samples, during which no app wrote to its volumes. */
export function idleVolumesTable(before: SoakSample, after: SoakSample): string {
  /** @param factor the allowed multiple of the control node's work, which has periodic checks too */
  const row = (
    name: string,
    field: keyof SoakSample['master'],
    factor: number,
    convert = (value: number) => value,
  ) => {
    const [master = 0, slave = 0, control = 0] = (['master', 'slave', 'control'] as const).map((node) =>
      convert(after[node][field] - before[node][field]),
    );
    const target = factor === 0 ? '0' : `at most ${factor} times the control`;
    return [
      name,
      `${master}`,
      `${slave}`,
      `${control}`,
      target,
      verdict(Math.max(master, slave) <= factor * control),
    ];
  };
  return markdown(
    ['Idle volumes', 'Master', 'Replica', 'Control', 'Target', 'Result'],
    [
      row('New snapshots', 'snapshots', 0),
      row('Writes to the volume store', 'storeWrites', 0),
      row('Replication state rewritten', 'stateWrittenAt', 0, Math.sign),
      row('New connections to peers', 'connections', 1.5),
      row('Page faults of child processes', 'childPageFaults', 1.5),
      ['Late replicas', `${after.lateReplicas}`, '', '', '0', verdict(after.lateReplicas === 0)],
    ],
  );
}

const MAX_MEMORY_RATIO = 1.2;

/** Returns each peer's median memory when new, under load, and some minutes after the apps were removed. */
export function releasedMemoryTable(
  { fresh, busy, quiet }: Record<'fresh' | 'busy' | 'quiet', Samples>,
  quietMinutes: number,
): string {
  const rows = (['master', 'slave', 'control'] as const).map((node) => {
    const mibOf = (samples: Samples) => median(samples.map((sample) => sample[node].memoryKib)) / 1024;
    const ratio = mibOf(quiet) / mibOf(fresh);
    const sizes = [fresh, busy, quiet].map((samples) => mibOf(samples).toFixed(0));
    const isSameProcess = quiet.at(-1)?.[node].peerPid === fresh[0]?.[node].peerPid;
    return [node, ...sizes, ratio.toFixed(2), verdict(isSameProcess && ratio <= MAX_MEMORY_RATIO)];
  });
  const after = `After ${quietMinutes} quiet minutes`;
  return markdown(
    ['Peer memory (MiB)', 'New', 'Under load', after, 'Ratio', `At most ${MAX_MEMORY_RATIO}`],
    rows,
  );
}
