import { access, constants } from 'node:fs/promises';
import type { Engine } from '../../docker/engine.ts';
import type { Clock } from '../../lib/clock.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { hasCode } from '../../lib/files.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import type { Fact } from '../../observed/facts.ts';

/** Why this node cannot run apps although its peer works. `since` is a reading of the clock. */
export type NodeFault = Omit<Fact<'fault'>, 'unsent'> & { since: number };

const CHECK_INTERVAL_MS = 2_000;

/** Checks are counted instead of seconds, so that an overloaded machine gives Docker more time. */
const DOCKER_CHECKS_UNTIL_FAULT = 6;

interface NodeFaultDeps {
  docker: Pick<Engine, 'ping'>;
  /** Returns true while an operator or an upgrade has stopped Docker. */
  isDockerStopped(): boolean;
  storeRoot: string;
  /** Is called with the first result, and after each change. */
  onChange(fault: NodeFault | undefined): void;
  time: Clock;
  logger: Pick<Logger, 'error' | 'info'>;
}

/** Checks Docker and the volume store until the signal aborts. */
export async function watchNodeFault(deps: NodeFaultDeps, signal: AbortSignal): Promise<void> {
  const { time, logger } = deps;
  let docker: { since: number; checks: number; error?: string } = { since: time.now(), checks: 0 };
  let isPinging = false;
  let last: NodeFault | undefined | null = null;

  async function ping(): Promise<void> {
    isPinging = true;
    try {
      await deps.docker.ping({ signal });
      docker = { since: time.now(), checks: 0 };
    } catch (thrown) {
      docker.error = asCoveyError(thrown).message;
    }
    isPinging = false;
  }

  async function findFault(): Promise<NodeFault | undefined> {
    if (deps.isDockerStopped()) docker = { since: time.now(), checks: 0 };
    if (docker.checks >= DOCKER_CHECKS_UNTIL_FAULT)
      return { part: 'docker', cause: 'Docker is not responding', since: docker.since };
    const cause = await findStoreFault(deps.storeRoot);
    if (cause === undefined) return undefined;
    return { part: 'store', cause, since: last?.part === 'store' ? last.since : time.now() };
  }

  const check = async () => {
    const fault = await findFault();
    if (last === null || fault?.cause !== last?.cause) {
      if (fault) logger.error({ reason: docker.error }, `This node cannot run apps: ${fault.cause}`);
      else if (last) logger.info('This node can run apps again');
      deps.onChange(fault);
    }
    last = fault;
    docker.checks += 1;
    if (!isPinging) void ping();
  };
  await poll(check, { intervalMs: CHECK_INTERVAL_MS, clock: time }, signal);
}

/** Writes nothing, so that the disk of an idle node stays idle. */
async function findStoreFault(root: string): Promise<string | undefined> {
  try {
    await access(root, constants.W_OK);
    return undefined;
  } catch (thrown) {
    if (hasCode(thrown, 'EROFS')) return 'the volume store is read-only';
    if (hasCode(thrown, 'EIO')) return 'the volume store has I/O errors';
    throw thrown;
  }
}
