// Measures when the last container dies after a node has lost its failover lease. That must happen
// before a slave may start the apps. It runs the peer's code against the Docker Engine of a lab
// machine, which it reaches through /proc, so it requires root on Linux.
// Usage: `npm run bench:fencing -- [--containers 30,100]`
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { mustExec } from '../lab/containers.ts';
import { docker } from '../lab/docker.ts';
import * as lab from '../lab/lab.ts';
import { images, names } from '../lab/settings.ts';
import { MIN_FAILOVER_DELAY_MS } from '../src/app/definition/takeover.ts';
import { createDockerEngine } from '../src/docker/engine.ts';
import { createLeaseEnforcer } from '../src/lease/enforcer.ts';
import { createAppStopper } from '../src/lease/stopping.ts';
import { LEASE_CHECK_INTERVAL_MS, LEASE_STOP_AFTER_MS } from '../src/lease/timing.ts';
import { hasCode } from '../src/lib/files.ts';
import { NODES } from './cutover/app.ts';
import { seconds, verdict } from './cutover/table.ts';
import { markdown } from './markdown.ts';
import { stopSignal } from './routes/cleanup.ts';

const { values } = parseArgs({ options: { containers: { type: 'string', default: '30,100,150' } } });
const counts = z.array(z.coerce.number().int().min(1).max(500)).parse(values.containers.split(','));

const MACHINE = names.machine('node1');
const POLL_INTERVAL_MS = 50;

const print = (text: string): void => void process.stdout.write(`${text}\n`);
const signal = stopSignal();
const dockerOnMachine = (...args: string[]): Promise<string> => mustExec(MACHINE, ['docker', ...args]);

/** Starts one container per app, and returns their process IDs. Every second one ignores SIGTERM. */
async function startContainers(apps: readonly string[]): Promise<string[]> {
  for (const [index, app] of apps.entries()) {
    signal.throwIfAborted();
    const identity = [`--name=${app}`, `--label=com.docker.compose.project=${app}`];
    const behavior = ['--detach', '--restart=always', `--init=${index % 2 === 0}`];
    await dockerOnMachine('run', ...identity, ...behavior, images.trixie, 'sleep', '900');
  }
  return (await dockerOnMachine('inspect', '--format={{.State.Pid}}', ...apps)).trim().split('\n');
}

/** Docker reports an exit only after its cleanup, which is seconds later, so this reads /proc. */
async function isAlive(root: string, pid: string): Promise<boolean> {
  try {
    return (await readFile(`${root}/proc/${pid}/cmdline`)).length > 0;
  } catch (thrown) {
    if (hasCode(thrown, 'ENOENT') || hasCode(thrown, 'ESRCH')) return false;
    throw thrown;
  }
}

/** Returns the age of the lease in milliseconds when the last process died. */
async function measure(root: string, apps: readonly string[]): Promise<number> {
  const pids = await startContainers(apps);
  const logger = { error: () => undefined }; // Unconfirmed stops are expected, and are retried below.
  const engine = createDockerEngine({ socket: `${root}/run/docker.sock` });
  const enforcer = createLeaseEnforcer(createAppStopper(engine, logger), logger);
  const renewedAt = performance.now() - LEASE_STOP_AFTER_MS - LEASE_CHECK_INTERVAL_MS;
  const leaseAge = () => performance.now() - renewedAt;

  const stopApps = async () => {
    while (!(await enforcer.stopAll(apps, leaseAge())))
      await sleep(LEASE_CHECK_INTERVAL_MS, undefined, { signal });
  };
  const waitForLastExit = async () => {
    for (const pid of pids)
      while (await isAlive(root, pid)) await sleep(POLL_INTERVAL_MS, undefined, { signal });
    return leaseAge();
  };
  const [lastExit] = await Promise.all([waitForLastExit(), stopApps()]);
  return lastExit;
}

await lab.up(NODES.length, { log: print, signal });
const machinePid = (await docker(['inspect', '--format={{.State.Pid}}', MACHINE])).trim();
const rows: string[][] = [];
for (const count of counts) {
  const apps = Array.from({ length: count }, (_, index) => `fencing${index}`);
  try {
    const lastExit = await measure(`/proc/${machinePid}/root`, apps);
    rows.push([String(count), seconds(lastExit), verdict(lastExit < MIN_FAILOVER_DELAY_MS)]);
  } finally {
    await dockerOnMachine('rm', '--force', ...apps);
  }
}
print(`\n${markdown(['Containers', 'Last process died', 'Before the earliest failover'], rows)}`);
