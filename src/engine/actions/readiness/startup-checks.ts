import type { Container, Engine } from '../../../docker/engine.ts';
import { mayAcceptConnections } from '../partial/running-programs.ts';
import { type Baseline, databaseOf } from './baseline.ts';
import { acceptsClients } from './probes.ts';

/** Returns the check that a running container has yet to pass, or undefined if there is none. */
export type StartupChecks = (container: Container) => Promise<'database' | 'healthcheck' | undefined>;

/** The pause after a failed check is at least as long as the check, which competes with the startup. */
const MIN_PAUSE_MS = 100;

/** After this time, a quick result no longer matters. */
const SLOW_START_MS = 30_000;
const SLOW_START_PAUSE_MS = 1_000;

/** A new database may be configured not to listen on its port, so the wait for that has a limit. */
const NEW_DATABASE_WAIT_MS = 60_000;

/**
 * A health check can disturb a server that is still creating its files, or pass for a temporary server on
 * loopback. So a container that may be starting for the first time gets no check until it listens. A worker
 * never listens, so the wait is limited to Docker's default `start_interval`, which images must tolerate.
 */
const FIRST_START_GRACE_MS = 5_000;

/**
 * Whether a container without a baseline should accept clients. A backup job may use the same image. On a
 * slow server, Docker's own health check passes before the data is initialized.
 */
function isStartingDatabase({ health, runsDatabaseServer, startedAt }: Container): boolean {
  if (health === 'starting') return true;
  return Boolean(runsDatabaseServer) && Date.now() - startedAt.getTime() < NEW_DATABASE_WAIT_MS;
}

/**
 * Returns the checks for the containers of an app with settings. The database port comes first,
 * because a health check over a socket also passes for the temporary server that initializes the data.
 */
export function createStartupChecks(
  engine: Pick<Engine, 'checkHealthNow' | 'exec'>,
  baseline: Baseline | undefined,
  signal: AbortSignal,
): StartupChecks {
  const failures = new Map<string, { check: 'database' | 'healthcheck'; retryAt: number }>();
  // Databases log each probe, so an accepted one is not repeated.
  const accepting = new Set<string>();

  async function isInitializing(container: Container, run: string): Promise<boolean> {
    const { exposedPorts, startedAt } = container;
    if (baseline || !exposedPorts || accepting.has(run)) return false;
    if (Date.now() - startedAt.getTime() >= FIRST_START_GRACE_MS) return false;
    if (!(await mayAcceptConnections(engine, [container], signal))) return true;
    accepting.add(run);
    return false;
  }

  async function runChecks(container: Container, run: string): ReturnType<StartupChecks> {
    const database = databaseOf(container);
    const { service, health } = container;
    const isExpected = baseline?.databases[service] ?? isStartingDatabase(container);
    if (database && isExpected && !accepting.has(run)) {
      if (!(await acceptsClients(database, signal))) return 'database';
      accepting.add(run);
    }
    if (health === 'none' || health === 'healthy') return undefined;
    if (health !== 'starting' || (await isInitializing(container, run))) return 'healthcheck';
    return (await engine.checkHealthNow(container, { signal })) ? undefined : 'healthcheck';
  }

  return async (container) => {
    const run = `${container.id} ${container.startedAt.getTime()}`;
    const failure = failures.get(run);
    const startedAt = performance.now();
    if (failure && startedAt < failure.retryAt) return failure.check;
    const ageMs = Date.now() - container.startedAt.getTime();
    const check = await runChecks(container, run);
    const pauseMs = Math.max(
      Math.min(performance.now() - startedAt, SLOW_START_PAUSE_MS),
      ageMs < SLOW_START_MS ? MIN_PAUSE_MS : SLOW_START_PAUSE_MS,
    );
    if (check) failures.set(run, { check, retryAt: performance.now() + pauseMs });
    return check;
  };
}
