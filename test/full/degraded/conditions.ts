import { degradeNetwork, exhaustMemory, pauseMachine, stallDisk, starveCpu } from '../../../lab/degrade.ts';
import { NODES } from '../../e2e/support.ts';

export interface Condition {
  name: string;
  /** Degrades the apps' master or the complete lab, and resolves when the condition has ended. */
  apply(master: string): Promise<unknown>;
  /** The longest wait that is allowed while no operation holds the requests. */
  waitLimitMs?: number;
  /** Whether the other nodes cannot distinguish the condition from a lost node. */
  mayFailOver?: boolean;
  /** Whether the OOM killer may end a build, a transfer or a backup. The error must then name it. */
  mayKillWork?: boolean;
}

const LONGEST_SHORT_PAUSE_SECONDS = 9;
const WAIT_MARGIN_MS = 2_000;

function pause(seconds: number, isSilent = false): Condition {
  const isShort = seconds <= LONGEST_SHORT_PAUSE_SECONDS;
  return {
    name: `${isSilent ? 'silent' : 'VM'} pause of ${seconds} s`,
    apply: (master) => pauseMachine(master, seconds * 1_000, { isSilent }),
    ...(isShort && { waitLimitMs: seconds * 1_000 + WAIT_MARGIN_MS }),
    mayFailOver: isSilent && !isShort,
  };
}

/** The conditions that are combined with every activity. */
export const CONDITIONS: Condition[] = [
  pause(9),
  pause(20),
  pause(6, true),
  pause(9, true),
  { name: 'CPU starvation of one node', apply: (master) => starveCpu(master, 15_000) },
  {
    name: 'CPU starvation of all nodes',
    apply: () => Promise.all(NODES.map((node) => starveCpu(node, 15_000))),
  },
  {
    name: 'memory exhaustion',
    mayKillWork: true,
    async apply(master) {
      if ((await exhaustMemory(master, 15_000)) === 0) throw new Error('The OOM killer did not act.');
    },
  },
  { name: 'disk stall of 9 s', apply: (master) => stallDisk(master, 9_000) },
  { name: 'latency and loss', apply: () => degradeNetwork(15_000) },
];

/** Pauses of other lengths, which hit only idle apps. */
export const IDLE_CONDITIONS: Condition[] = [pause(1), pause(6), pause(20, true)];
