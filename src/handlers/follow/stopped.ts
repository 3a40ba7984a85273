import { type AppRecord, siteUrls } from '../../app/record.ts';
import { isAppStopped } from '../../app/stopped.ts';
import type { Container } from '../../docker/engine.ts';

/** The exit codes of a container that `docker stop` has stopped: success, SIGKILL and SIGTERM. */
const STOP_EXIT_CODES = [0, 137, 143];

/**
 * Returns true if a user has stopped the entire app, in which case only a user may start it. A
 * crashed app is not considered stopped, because a newer commit may fix it. Neither is an app that
 * consists only of finished tasks.
 */
export function isStoppedByUser(
  record: Pick<AppRecord, 'urls' | 'haproxy' | 'stopped'> & Partial<Pick<AppRecord, 'ct'>>,
  containers: readonly Pick<Container, 'state' | 'exitCode' | 'oneOff' | 'restartable' | 'alwaysRestarted'>[],
): boolean {
  if (record.stopped) return isAppStopped({ stopped: record.stopped, ct: record.ct ?? {} });
  const serviceContainers = containers.filter(({ oneOff }) => !oneOff);
  if (serviceContainers.some(({ state }) => ['running', 'restarting', 'removing'].includes(state)))
    return false;
  if (
    serviceContainers.some(
      ({ exitCode, alwaysRestarted }) => !alwaysRestarted && !STOP_EXIT_CODES.includes(exitCode),
    )
  )
    return false;
  const isServed = siteUrls(record).length > 0 || Object.keys(record.haproxy).length > 0;
  const areDone =
    serviceContainers.length > 0 &&
    serviceContainers.every(({ exitCode, restartable }) => exitCode === 0 && !restartable);
  return isServed || !areDone;
}
