import { lastLines } from '../lib/command.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences, outputLines, withOutput, withoutOutput } from '../lib/output-block.ts';
import type { Container, Engine } from './engine.ts';

/** Errors are cut at 4,000 characters on their way to the user, so the logs share this many. */
const LOG_CHARACTERS = 1_800;

const MAX_CONTAINERS = 3;

const HEALTH_CHECK_CHARACTERS = 200;

interface LogTailOptions {
  signal: AbortSignal;
  characters?: number;
}

/** Returns the end of a container's log, or why Docker cannot read it. */
export async function logTail(
  engine: Pick<Engine, 'logs'>,
  id: string,
  { signal, characters = LOG_CHARACTERS, since }: LogTailOptions & { since?: Date },
): Promise<string> {
  try {
    return lastLines(await engine.logs(id, { lines: 20, signal, ...(since && { since }) }), characters);
  } catch (thrown) {
    signal.throwIfAborted();
    return `(unavailable: ${asCoveyError(thrown).message})`;
  }
}

/** Like `logTail`, but for a container that Docker restarts, it returns the output of one run only. */
export async function lastRunLogTail(
  engine: Pick<Engine, 'logs'>,
  { id, state, restarts, startedAt }: Container,
  options: LogTailOptions,
): Promise<string> {
  if (restarts === 0) return logTail(engine, id, options);
  // A run that is in progress may not have printed its error yet.
  const lastRun = state === 'running' ? '' : await logTail(engine, id, { ...options, since: startedAt });
  // Docker records the start time late, so a program that fails at once has printed everything before it.
  const log = lastRun.trim() === '' ? await logTail(engine, id, options) : lastRun;
  // Docker may also have restarted the container since it was inspected.
  return withoutRepeatedLines(log);
}

/** Keeps the first of the lines that differ only in their numbers, such as a time or a process ID. */
function withoutRepeatedLines(log: string): string {
  const firstLines = new Map<string, string>();
  for (const line of log.split('\n')) {
    const pattern = line.replaceAll(/\d+/g, '0');
    if (!firstLines.has(pattern)) firstLines.set(pattern, line);
  }
  return [...firstLines.values()].join('\n');
}

/**
 * Runs `start`. If it fails, adds the logs of the containers that failed meanwhile to the error:
 * compose only names them, and the undo that follows removes them.
 */
export async function withFailedContainerLogs(
  engine: Pick<Engine, 'containers' | 'logs'>,
  { project, signal }: { project: string; signal: AbortSignal },
  start: () => Promise<void>,
): Promise<void> {
  const startedAt = Date.now();
  try {
    await start();
  } catch (thrown) {
    const cause = asCoveyError(thrown);
    if (cause.code !== 'failed') throw thrown;
    // If Docker cannot list them either, compose's error is the more useful one.
    const containers = await engine.containers({ project, signal }).catch(() => []);
    const failed = containers
      .filter((each) => !each.oneOff && each.startedAt.getTime() >= startedAt && failureOf(each))
      .slice(0, MAX_CONTAINERS);
    if (failed.length === 0) throw thrown;
    const characters = Math.floor(LOG_CHARACTERS / failed.length);
    const reports = failed.map(async (each) => {
      const log = await lastRunLogTail(engine, each, { signal, characters });
      const failure = joinSentences([`${each.name} ${failureOf(each)}.`, explainKill(each)?.cause ?? '']);
      return joinSentences([withOutput(failure, log), healthCheckReport(each)]);
    });
    // Compose prints its progress first, and its error last.
    const lastLine = outputLines(cause.message).at(-1);
    const reason =
      lastLine === undefined ? cause.message : withOutput(withoutOutput(cause.message), lastLine);
    // Each failed container with its log, then the error of compose.
    throw new CoveyError('failed', [...(await Promise.all(reports)), reason].join('\n'), {
      cause,
      hint: failed.map(explainKill).find(Boolean)?.hint ?? 'Correct the release and deploy again.',
    });
  }
}

/** The exit status after SIGKILL. */
const KILLED_STATUS = 137;

/** Returns the cause and the next step if a container was killed, which its release may not explain. */
export function explainKill({
  outOfMemory,
  exitCode,
}: Container): { cause: string; hint: string } | undefined {
  const freeMemory = 'Free memory on the node or choose another node, then try again.';
  if (outOfMemory?.hasLimit)
    return {
      cause: 'The kernel killed it, because it reached its memory limit or the node ran out of memory.',
      hint: "Raise the service's memory limit or free memory on the node, then try again.",
    };
  if (outOfMemory)
    return { cause: 'The kernel killed it, because the node ran out of memory.', hint: freeMemory };
  if (exitCode !== KILLED_STATUS) return undefined;
  // With cgroup v1, Docker notices only the kills that a container's own limit causes.
  return {
    cause: 'It was killed with SIGKILL, which the kernel sends if the node runs out of memory.',
    hint: `Check \`dmesg\` on the node for "Out of memory". ${freeMemory}`,
  };
}

/** Returns the output of a container's failed health check, or an empty string if there is none. */
export function healthCheckReport({ name, complaint }: Pick<Container, 'name' | 'complaint'>): string {
  if (!complaint) return '';
  return withOutput(`The last health check of ${name} failed.`, complaint.slice(0, HEALTH_CHECK_CHARACTERS));
}

function failureOf({ state, exitCode, health, restarts }: Container): string | undefined {
  if (state !== 'running' && exitCode !== 0) return `exited with ${exitCode}`;
  if (health === 'unhealthy') return 'is unhealthy';
  return restarts > 0 ? 'keeps restarting' : undefined;
}
