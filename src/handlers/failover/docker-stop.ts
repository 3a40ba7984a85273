import { projectOf } from '../../app/identity.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import type { RecordedApp } from '../../cluster/view.ts';
import type { Engine } from '../../docker/engine.ts';
import { startDeadline } from '../../lib/clock.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { unlessAborted } from '../../lib/unless-aborted.ts';
import { type HandoverDeps, leasedRecordsOf, trySendLastState } from './handover.ts';

/** Docker kills the peer after 30 s, and the peer must still write its last lease. */
const TIMEOUT_MS = 15_000;

interface DockerStopDeps
  extends Pick<HandoverDeps, 'node' | 'memory' | 'handovers' | 'sendLastState' | 'time' | 'logger'> {
  docker: Pick<Engine, 'activeContainers'>;
}

/**
 * Sends the last state of the apps that were stopped with Docker, and has the peer's last lease release
 * them. Apps that still run, as with live restore, stay as they are. Call it when the peer stops, after
 * `runHandovers` was aborted. Never throws.
 */
export async function releaseStoppedApps(deps: DockerStopDeps): Promise<void> {
  const { node, memory, handovers, docker, time, logger } = deps;
  const apps = ifAvailable(() => leasedRecordsOf(node, memory)) ?? [];
  // When Docker returns, it may start containers before the peer runs. Only the watchdog prevents that.
  if (apps.length === 0 || memory.lease(node)?.lease.watched !== true) return;
  const { signal, done } = startDeadline(time, TIMEOUT_MS, new AbortController().signal);

  async function release(app: RecordedApp): Promise<void> {
    if (!(await unlessAborted(handovers.stop(app.name, 'docker'), signal))) return;
    handovers.releaseAtClose(app.name, 'Docker was stopped');
    await trySendLastState(deps, app, { isStoreHanging: false }, signal);
  }

  try {
    const running = new Set((await docker.activeContainers({ signal })).map(({ project }) => project));
    await Promise.all(apps.filter(({ name }) => !running.has(projectOf(name))).map(release));
  } catch (thrown) {
    logger.warn(
      `Cannot prepare a failover for the time that Docker is stopped: ${asCoveyError(thrown).message}`,
    );
  } finally {
    done();
  }
}
