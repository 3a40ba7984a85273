// The faults of a lab machine that stays up. Each leaves its state on the machine, so that
// `repairMachine` also undoes the faults of an interrupted run.

import { containerStatus } from '../../../lab/containers.ts';
import * as lab from '../../../lab/lab.ts';
import { names } from '../../../lab/settings.ts';
import { eventually, must, runOn } from '../../e2e/support.ts';

const STORE = '/var/lib/buttervolume';
const STORE_IMAGE = '"/store/$LAB_NODE.img"';
/** Lists the processes that a fault has stopped. */
const STOPPED = '/run/lab-stopped';
const PEER_CRASHES = '/run/lab-peer-crashes';
const STORE_READ_ONLY = '/run/lab-store-read-only';
const STORE_HANGS = '/run/lab-store-hangs';
const STORE_FILLER = `${STORE}/lab-filler`;
/** While this file exists, boot.sh does not restart Docker. */
const ENGINE_OFF = '/run/lab-engine-off';

const DOCKERD = '"$(cat /var/run/docker.pid)"';
/** The first process of the peer's container, or 0. The peer is its child. */
const PEER_INIT = `"$(docker inspect --format '{{.State.Pid}}' covey-peer)"`;
const NO_RESTART = 'docker update --restart no covey-peer';
const RESUME = `[ ! -e ${STOPPED} ] || { kill -CONT $(cat ${STOPPED}) || true; rm ${STOPPED}; }`;

const shell = (node: string, script: string, ...args: string[]) =>
  must(node, 'timeout', '120', 'sh', '-ec', script, 'sh', ...args);

export const killConsul = (node: string) => must(node, 'docker', 'kill', 'covey-consul');

export const hangDocker = (node: string) =>
  shell(node, `echo ${DOCKERD} > ${STOPPED}; kill -STOP ${DOCKERD}`);

/** Kills Docker and all containers. One of them may have exited just before. */
export const crashDocker = (node: string) =>
  shell(
    node,
    `pids=$(docker inspect --format '{{.State.Pid}}' $(docker ps --quiet) | grep -vx 0)
touch ${ENGINE_OFF}
kill -KILL ${DOCKERD}
for pid in $pids; do kill -KILL "$pid" || [ ! -e "/proc/$pid" ]; done`,
  );

/** Stops Docker cleanly, and returns when boot.sh has started it again. */
export const restartDocker = (node: string) =>
  shell(
    node,
    `pid=${DOCKERD}
kill -TERM "$pid"
while [ -e "/proc/$pid" ]; do sleep 0.2; done
until docker version > /dev/null 2>&1; do sleep 0.5; done`,
  );

/** Stops Docker as systemd does. `repairMachine` starts it again. */
export const stopDocker = (node: string) =>
  shell(
    node,
    `pid=${DOCKERD}
touch ${ENGINE_OFF}
MAINPID=$pid covey-lifecycle docker-stop
kill -TERM "$pid"
while [ -e "/proc/$pid" ]; do sleep 0.2; done`,
  );

/** Kills the peer. Docker does not restart it. */
export const killPeer = (node: string) =>
  shell(node, `${NO_RESTART}; pid=${PEER_INIT}; [ "$pid" != 0 ]; kill -KILL "$pid"`);

/** Makes the peer hang. The watchdog kills it if the node has apps with automatic failover. */
export const suspendPeer = (node: string) =>
  shell(
    node,
    `pid=${PEER_INIT}; [ "$pid" != 0 ]; pgrep -P "$pid" > ${STOPPED}; kill -STOP $(cat ${STOPPED})`,
  );

/** Makes the peer hang as on a stalled disk, when the watchdog leaves it alone. */
export async function hangPeer(node: string): Promise<void> {
  await suspendPeer(node);
  await shell(node, 'rm -f /run/covey/watchdog/peer');
}

/** Ends `hangPeer` or `hangDocker`. */
export const resumeProcesses = (node: string) => shell(node, RESUME);

/** Kills the peer now, and again this many seconds after each start. */
export function crashPeerRepeatedly(node: string, seconds: number) {
  const loop = `delay=0
while [ -e ${PEER_CRASHES} ]; do
  pid=${PEER_INIT}
  if [ "\${pid:-0}" != 0 ] && [ -e "/proc/$pid" ]; then
    sleep "$delay"
    [ ! -e ${PEER_CRASHES} ] || kill -KILL "$pid"
    delay=$1
  fi
  sleep 0.5
done`;
  return shell(
    node,
    `touch ${PEER_CRASHES}; setsid sh -c "$1" sh "$2" > /dev/null 2>&1 &`,
    loop,
    `${seconds}`,
  );
}

/** Waits until the peer freezes a container, and kills it before the thaw. Docker does not restart it. */
export function killPeerDuringFreeze(node: string, container: string) {
  // The peer is stopped first, because it may have thawed the container since the last read.
  const watch = `my ($path, @peer) = @ARGV;
sub is_frozen { open my $file, '<', $path or die "$path: $!"; <$file> =~ /^(FROZEN|1)/ }
alarm 100;
for (;; select undef, undef, undef, 0.002) {
  next unless is_frozen();
  kill STOP => @peer;
  select undef, undef, undef, 0.05;
  if (is_frozen()) { kill KILL => @peer; exit }
  kill CONT => @peer;
}`;
  const script = `${NO_RESTART}
id=$(docker inspect --format '{{.Id}}' "$1")
state=$(find /sys/fs/cgroup -path "*/$id/freezer.state" -o -path "*/$id/cgroup.freeze" 2> /dev/null | sort | head -n 1)
exec perl -e "$2" "$state" $(pgrep -P ${PEER_INIT})`;
  return shell(node, script, container, watch);
}

/**
 * Makes BTRFS abort a transaction, which turns the volume store read-only. The writers are stopped
 * for that moment, because a volume with unwritten changes would become unreadable too.
 */
export const makeStoreReadOnly = (node: string) =>
  shell(
    node,
    `touch ${STORE_READ_ONLY}
btrfs subvolume create ${STORE}/scratch
btrfs filesystem sync ${STORE}
ids=$(docker ps --no-trunc --format '{{.ID}} {{.Names}}' | grep -Ev ' covey-(consul|haproxy|caddy)$' | cut -d ' ' -f 1)
grep -lsF "$ids" /proc/[0-9]*/cgroup | cut -d / -f 3 > ${STOPPED}
for pid in $(cat ${STOPPED}); do kill -STOP "$pid" || [ ! -e "/proc/$pid" ]; done
btrfs filesystem sync ${STORE}
chattr +i ${STORE_IMAGE}
touch ${STORE}/scratch/file
btrfs filesystem sync ${STORE} || true
${RESUME}
grep -q ' ${STORE} btrfs ro[, ]' /proc/mounts`,
  );

const RESUME_STORE = `[ ! -e ${STORE_HANGS} ] || { fsfreeze --unfreeze ${STORE}; rm ${STORE_HANGS}; }`;

/** Makes all writes to the volume store hang. */
export const hangStore = (node: string) => shell(node, `fsfreeze --freeze ${STORE}; touch ${STORE_HANGS}`);

export const resumeStore = (node: string) => shell(node, RESUME_STORE);

/** Allocates the free space of the volume store, which needs none on the host's disk. */
export const fillStore = (node: string) =>
  shell(
    node,
    `mkdir -p ${STORE_FILLER}
for size in 1G 64M 1M; do
  while fallocate --length $size "$(mktemp -p ${STORE_FILLER})" 2> /dev/null; do :; done
done`,
  );

/** Undoes every fault of this file, a partition and a power cut. */
export async function repairMachine(node: string): Promise<void> {
  if ((await containerStatus(names.machine(node))) !== 'running') await lab.start(node);
  // BTRFS is writable again only after every mount of the store is gone.
  if ((await runOn(node, ['test', '-e', STORE_READ_ONLY])).exitCode === 0) {
    await shell(node, `chattr -i ${STORE_IMAGE}`);
    await lab.kill(node);
    await lab.start(node);
  }
  await lab.heal(node);
  await shell(
    node,
    `[ ! -e ${ENGINE_OFF} ] || covey-lifecycle docker-init
rm -rf ${ENGINE_OFF} ${PEER_CRASHES} /var/lib/covey/faults
${RESUME}
${RESUME_STORE}
rm -rf ${STORE_FILLER}
[ ! -e ${STORE}/scratch ] || btrfs subvolume delete ${STORE}/scratch
until docker version > /dev/null 2>&1; do sleep 0.5; done
covey-lifecycle docker-start
for name in covey-consul covey-haproxy covey-peer; do
  # Unlike a start, a restart also ends Docker's delay after repeated crashes.
  [ "$(docker inspect --format '{{.State.Status}}' $name)" = running ] || docker restart $name
done
docker update --restart unless-stopped covey-peer`,
  );
}

/** Waits until the node's peer responds. */
export const waitForPeer = (node: string) =>
  eventually(
    () => runOn(node, ['docker', 'exec', 'covey-peer', 'covey', 'debug', 'health']),
    ({ exitCode }) => exitCode === 0,
    120_000,
    2_000,
  );

/** Returns the logs of the peers and the watchdogs, by file name. It does not need Docker on the nodes. */
export async function readLogs(nodes: readonly string[]): Promise<Map<string, string>> {
  const scripts = {
    peer: `config=$(grep -l '"Name":"/covey-peer"' /var/lib/docker/containers/*/config.v2.json)
cat $(ls -r "\${config%/*}"/*-json.log*) | jq -Rj 'fromjson? | .log'`,
    watchdog: 'cat /var/log/covey-watchdog.log',
  };
  const logs = new Map<string, string>();
  for (const node of nodes) {
    for (const [name, script] of Object.entries(scripts)) {
      const { stdout, stderr } = await runOn(node, ['sh', '-ec', script]);
      logs.set(`${node}-${name}.log`, `${stdout}${stderr}`);
    }
  }
  return logs;
}
