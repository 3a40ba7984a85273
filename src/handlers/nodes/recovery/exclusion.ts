import { mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { exclusionFile, rejoinRequestFile } from '../../../config/exclusion-files.ts';
import type { Config } from '../../../config/schema.ts';
import type { Engine } from '../../../docker/engine.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { ifExists, syncPath, writeIfChanged } from '../../../lib/files.ts';
import { recoveryBackupDirectory } from '../consul-agent.ts';
import type { NodeRecovery } from './node-recovery.ts';
import { joinNodeNames, type RecoveryRecord } from './record.ts';

/** Short, because the same app may be running in the recovered cluster. */
const STOP_GRACE_SECONDS = 2;

/**
 * The caches of the old cluster's data. A record in routes.json would take precedence over an older
 * one in the recovered cluster.
 */
const STALE_STATE_FILES = ['routes.json', 'lease.json', 'fences.json', 'access.json'];

export interface ExclusionDeps {
  config: Pick<Config, 'node' | 'state' | 'deploy' | 'consulContainer' | 'haproxyContainer'>;
  docker: Pick<Engine, 'containers' | 'stopContainer' | 'startContainer'>;
}

/** Stores that the cluster was recovered without this node, and stops the node's services. */
export async function excludeThisNode(deps: ExclusionDeps, { at, survivors }: RecoveryRecord): Promise<void> {
  const { node, state } = deps.config;
  const reason = `The cluster was recovered on ${joinNodeNames(survivors)} at ${at}, without ${node}.`;
  try {
    await rm(rejoinRequestFile(state), { force: true });
    await writeIfChanged(exclusionFile(state), reason, { sync: true });
  } finally {
    await stopExcludedServices(deps);
  }
}

/** Stops Consul, HAProxy and all containers of releases. Removes nothing. */
export async function stopExcludedServices({ config, docker }: ExclusionDeps): Promise<void> {
  const services = [config.consulContainer, config.haproxyContainer];
  const running = (await docker.containers()).filter(
    ({ name, workingDir, state }) =>
      (services.includes(name) || workingDir.startsWith(join(config.deploy, '/'))) &&
      !['created', 'exited', 'dead'].includes(state),
  );
  await Promise.all(running.map(({ id }) => docker.stopContainer(id, { graceSeconds: STOP_GRACE_SECONDS })));
}

/**
 * Saves this node's state of the old cluster, and joins the recovered one. Volumes are not changed.
 * It can be repeated after an interruption. Errors: `unavailable` if no such node responds.
 */
export async function rejoinRecoveredCluster(
  { config, docker }: ExclusionDeps,
  recovery: NodeRecovery,
  signal: AbortSignal,
): Promise<void> {
  const others = recovery.nodes().filter(({ name }) => name !== config.node);
  const records = await Promise.all(others.map((other) => recovery.recoveryOf(other, signal)));
  const [record] = records
    .filter((each) => each !== undefined)
    .toSorted((a, b) => b.earlier.length - a.earlier.length);
  if (!record)
    throw new CoveyError(
      'unavailable',
      `Cannot reach the recovered cluster through ${joinNodeNames(others)}.`,
      {
        hint: 'Check that a survivor and its peer are running, and that this node can reach its port 7700.',
      },
    );
  const backup = recoveryBackupDirectory(config.state, record);
  await mkdir(backup, { recursive: true, mode: 0o700 });
  for (const name of STALE_STATE_FILES) await ifExists(rename(join(config.state, name), join(backup, name)));
  await syncPath(config.state);
  await recovery.adopt(record, 'join');
  for (const name of [config.consulContainer, config.haproxyContainer]) await docker.startContainer(name);
  await rm(exclusionFile(config.state), { force: true });
  await rm(rejoinRequestFile(config.state), { force: true });
}
