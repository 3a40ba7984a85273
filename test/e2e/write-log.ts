import { must, NODES, type NodeName } from './support.ts';

/**
 * The directory on each machine in which the app's writer container logs its writes. Neither a
 * failover nor a power cut changes it, because it is outside the volume store and the system disk.
 */
export const WRITE_LOG_DIR = '/opt/covey-writes';

/** Longer than the time between two writes, even on a busy machine. */
const MAX_GAP_MS = 1_000;

/**
 * Returns the compose file of an app with a site, a continuously replicated volume, automatic
 * failover, and a container that writes every 50 ms.
 */
export function writerCompose(host: string): string {
  return `services:
  web:
    build: .
    restart: unless-stopped
    environment:
      CADDYFILE: |
        http://${host}, https://${host} {
            reverse_proxy http://$CONTAINER:8000
        }
    volumes: ["data:/data"]
    networks: [cluster_default]
  writer:
    build: .
    restart: unless-stopped
    # As PID 1, a shell ignores SIGTERM and uses its whole grace period. A lost lease sets its own
    # limit. The graceful stop of an operation waits only this one second.
    stop_grace_period: 1s
    command: ["sh", "-c", "while :; do date +%s%N >> /writes/all; sleep 0.05; done"]
    # Mount the data too: at boot, Docker starts containers without a covey volume on its own.
    volumes: ["data:/data", "${WRITE_LOG_DIR}:/writes"]
volumes:
  data:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: 2s
networks:
  cluster_default:
    external: true
x-covey:
  takeover:
    after: 10s
    max-age: 1h
`;
}

/**
 * Returns the `command` of a service that runs `program` and logs to `/writes/NAME` meanwhile.
 * The time comes from /proc, because the image's Perl has no Time::HiRes.
 */
export const loggingCommand = (name: string, program = 'perl /srv/server.pl'): string => `    command:
      - sh
      - -c
      - |
        perl -e '
          sub field { open my $$in, "<", $$_[0] or die "$$_[0]: $$!"; local $$/; (<$$in> =~ $$_[1])[0] }
          my $$boot = field("/proc/stat", qr/btime ([0-9]+)/);
          for (;;) {
            open my $$file, ">>", "/writes/${name}" or die "/writes: $$!";
            printf $$file "%d\\n", ($$boot + field("/proc/uptime", qr/([0-9.]+)/)) * 1e9;
            close $$file;
            select undef, undef, undef, 0.2;
          }' &
        exec ${program}`;

/** A period in which a node's container was writing, in Unix milliseconds. */
export interface WritePeriod {
  node: string;
  from: number;
  to: number;
}

/** Deletes the write logs on these nodes. */
export async function clearWriteLogs(nodes: readonly string[] = NODES): Promise<void> {
  for (const node of nodes)
    await must(node, 'sh', '-c', 'mkdir -p "$1" && rm -f "$1"/*', 'sh', WRITE_LOG_DIR);
}

/**
 * Returns the write periods on these nodes, which must be running, in chronological order. The
 * times are comparable because all machines use the host's clock.
 */
export async function writePeriods(nodes: readonly NodeName[] = NODES): Promise<WritePeriod[]> {
  const all = await Promise.all(nodes.map(writePeriodsOn));
  return all.flat().toSorted((a, b) => a.from - b.from);
}

async function writePeriodsOn(node: NodeName): Promise<WritePeriod[]> {
  return (await writePeriodsByFile(node)).get('all') ?? [];
}

/** Returns the write periods on one node by log file. Each app has its own file. */
export async function writePeriodsByFile(node: string): Promise<Map<string, WritePeriod[]>> {
  const script = `cd "$1" && [ -z "$(ls)" ] || awk '{ print FILENAME ":" $0 }' *`;
  const found = new Map<string, WritePeriod[]>();
  for (const line of (await must(node, 'sh', '-c', script, 'sh', WRITE_LOG_DIR)).split('\n')) {
    const [, file = '', time] = /^(.+):(\d{19})$/.exec(line) ?? [];
    if (time === undefined) continue; // A power loss may have left a partial line.
    const at = Number(time.slice(0, -6));
    const all = found.get(file) ?? [];
    const last = all.at(-1);
    if (last && at - last.to < MAX_GAP_MS) last.to = at;
    else found.set(file, [...all, { node, from: at, to: at }]);
  }
  return found;
}

/** Returns the pairs of periods in which two nodes wrote at the same time. */
export function overlaps(all: readonly WritePeriod[]): { first: WritePeriod; second: WritePeriod }[] {
  return all.flatMap((first, index) =>
    all
      .slice(index + 1)
      .filter((second) => second.node !== first.node && second.from <= first.to && first.from <= second.to)
      .map((second) => ({ first, second })),
  );
}
