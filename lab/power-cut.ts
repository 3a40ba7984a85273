import { glob, writeFile } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { hasCode } from '../src/lib/files.ts';
import { mustExec } from './containers.ts';
import { SCRIPTS_DIR } from './disk.ts';
import { docker, inspect } from './docker.ts';
import { host } from './settings.ts';

const THAW_INTERVAL_MS = 1_000;

/** Kills a running machine, and discards the data that it has not written to its disks. */
export async function cutPower(container: string): Promise<void> {
  try {
    await mustExec(container, ['sh', `${SCRIPTS_DIR}/power-off.sh`]);
  } finally {
    await killMachines(['kill'], [container]);
  }
}

/**
 * Runs a Docker command that kills machines, such as `kill` or `rm -f`. A peer may have frozen
 * containers for a snapshot at that moment. With cgroup v1, they cannot exit until they are thawed.
 */
export async function killMachines(command: readonly string[], containers: readonly string[]): Promise<void> {
  const killed = docker([...command, ...containers]).then(() => true);
  while (!(await Promise.race([killed, pause(THAW_INTERVAL_MS, false, { ref: false })])))
    if (host.isRoot) await Promise.all(containers.map(thawNestedContainers));
}

async function thawNestedContainers(container: string): Promise<void> {
  const id = await inspect('container', container, '{{.Id}}');
  if (id === undefined) return;
  for await (const file of glob(`/sys/fs/cgroup/freezer/*/*${id}*/nested/*/freezer.state`)) {
    await writeFile(file, 'THAWED', { flag: 'r+' }).catch((thrown: unknown) => {
      // The cgroup is removed once the machine has exited.
      if (!hasCode(thrown, 'ENOENT') && !hasCode(thrown, 'ENODEV')) throw thrown;
    });
  }
}
