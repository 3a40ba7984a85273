// The faults of an app on node1. Each is limited in size and time, even without the node's limits.
import { setTimeout as pause } from 'node:timers/promises';
import { execIn, mustExec } from '../../lab/containers.ts';
import { run } from '../../lab/run.ts';
import { images, names } from '../../lab/settings.ts';
import type { Operator } from '../operator.ts';

/** The fork bomb comes last. Docker's shims can crash in it, and their containers then keep a deleted volume open. */
export const FAULT_NAMES = ['leak', 'disk', 'bomb'] as const;
export const STORE = '/var/lib/buttervolume';

export interface Fault {
  /** Limits the node until the result is disposed of. */
  prepare(runs: number): Promise<AsyncDisposable>;
  arm(run: number): Promise<{
    /** Resolves when the fault is over. */
    start(): Promise<unknown>;
    /** Matches a status that names the culprit of this run. */
    naming: RegExp;
    end(): Promise<unknown>;
  }>;
}

const MASTER = names.machine('node1');

/** Takes 100 MB per second, with 1 GiB to spare. */
const LEAK = {
  spareMb: 1_024,
  program: 'for (1 .. 400) { push @all, "x" x 10e6; select undef, undef, undef, 0.1 }',
};

/** Tries to become 4,096 busy processes for 12 s, with 1,000 to spare. */
const BOMB = {
  spareTasks: 1_000,
  seconds: 12,
  program:
    '$end = time + $ARGV[0]; for (1 .. 12) { until (defined fork) { exit if time > $end } } 1 until time > $end',
};

/** Writes 50 MB per second until the store is full, and tries for five more seconds. */
const FILL = {
  spareMb: 1_500,
  program: `open F, ">", "/data/blob" or die $!; $start = time;
for (1 .. 60) { last if (syswrite(F, "x" x 5e7) < 5e7 || !F->sync) && ++$failed == 5; select undef, undef, undef, 0.05 while time < $start + $_ }`,
};

const limitMaster = (...options: string[]) => run(['docker', 'update', ...options, MASTER]);
const memoryLimit = (size: string) => [`--memory=${size}`, `--memory-swap=${size}`];

async function readMaster(script: string): Promise<number> {
  return Number(await mustExec(MASTER, ['sh', '-ec', script]));
}

export function createFaults(operator: Operator): Record<(typeof FAULT_NAMES)[number], Fault> {
  async function deployCulprit(app: string, services: readonly string[]): Promise<void> {
    const service = {
      image: images.trixie,
      init: true,
      restart: 'unless-stopped',
      command: 'sleep infinity',
      volumes: ['data:/data'],
    };
    const compose = {
      services: Object.fromEntries(services.map((name) => [name, service])),
      volumes: { data: null },
    };
    await operator.write(app, { 'compose.yaml': JSON.stringify(compose) });
    await operator.covey('up', app, '--master', 'node1', '--replica', 'node2', '--yes');
  }

  /** The program may be killed, so its status is ignored. */
  async function findRunner(app: string, service: string): Promise<(...perl: string[]) => Promise<unknown>> {
    const filters = [`--filter=name=${app}`, `--filter=label=com.docker.compose.service=${service}`];
    const id = (await mustExec(MASTER, ['docker', 'ps', '--quiet', ...filters])).trim();
    return (...perl) => execIn(MASTER, ['docker', 'exec', id, 'perl', '-e', ...perl]);
  }

  /** Each run has a service of its own, so the status cannot still have the problem of an earlier one. */
  function serviceFault(
    app: string,
    limit: () => Promise<string[]>,
    reset: string[],
    perl: string[],
    pauseMs = 0,
  ): Fault {
    return {
      async prepare(runs) {
        await deployCulprit(
          app,
          Array.from({ length: runs }, (_, index) => `s${index + 1}`),
        );
        await limitMaster(...(await limit()));
        return {
          async [Symbol.asyncDispose]() {
            await limitMaster(...reset);
            await operator.destroy(app);
          },
        };
      },
      async arm(number) {
        const runPerl = await findRunner(app, `s${number}`);
        return {
          start: () => Promise.all([runPerl(...perl), pause(pauseMs)]),
          naming: new RegExp(`service s${number} of ${app}`, 'i'),
          end: () => Promise.resolve(),
        };
      },
    };
  }

  const usedMb = () =>
    readMaster(
      `cat /proc/[0-9]*/status 2> /dev/null | awk '/^RssAnon/ { sum += $2 } END { print int(sum / 1024) }'`,
    );
  const usedTasks = () => readMaster('ls -d /proc/[0-9]*/task/* | wc -l');
  const leaveSpace = `rm -f ballast; sync -f .; fallocate --length $(($(df --output=avail -BM . | tr -dc 0-9) - ${FILL.spareMb}))M ballast`;
  const deleteSnapshots =
    'for each in snapshots/"$1"_*; do [ ! -e "$each" ] || btrfs subvolume delete "$each"; done; btrfs filesystem sync .; btrfs subvolume sync -s 1 .';
  const inStore = (node: string, script: string, ...args: string[]) =>
    mustExec(names.machine(node), ['sh', '-ec', `cd ${STORE}; ${script}`, 'sh', ...args]);

  return {
    leak: serviceFault(
      'leaker',
      async () => memoryLimit(`${(await usedMb()) + LEAK.spareMb}m`),
      memoryLimit('1024g'),
      [LEAK.program],
    ),
    bomb: serviceFault(
      'forker',
      async () => [`--pids-limit=${(await usedTasks()) + BOMB.spareTasks}`],
      ['--pids-limit=-1'],
      [BOMB.program, `${BOMB.seconds}`],
      (BOMB.seconds + 2) * 1_000,
    ),
    disk: {
      prepare: async () => ({
        [Symbol.asyncDispose]: async () => void (await inStore('node1', 'rm -f ballast')),
      }),
      async arm(number) {
        const app = `filler${number}`;
        await inStore('node1', leaveSpace);
        await deployCulprit(app, ['writer']);
        const runPerl = await findRunner(app, 'writer');
        return {
          start: () => runPerl(FILL.program),
          naming: new RegExp(`nearly full, and ${app} has grown`),
          async end() {
            await inStore('node1', 'rm -f ballast volumes/"$1"_data/blob; sync -f .', app);
            await operator.destroy(app);
            await Promise.all(['node1', 'node2'].map((node) => inStore(node, deleteSnapshots, app)));
          },
        };
      },
    },
  };
}
