import { z } from 'zod';
import { DAY_MS } from '../../../lib/durations.ts';

const KIB = 1024;

/** The limits of saved logs. docs/reference/containers.md and `covey logs --help` state them. */
export const SAVED_LOG_LIMITS = {
  lineCharacters: 16 * KIB,
  containerLines: 1_000,
  containerBytes: 256 * KIB,
  /** The lines of all containers of one saved log. */
  logBytes: 2 * KIB * KIB,
  /** The number of saved logs of one app on one node. */
  goodLogs: 3,
  failedLogs: 2,
  nodeBytes: 512 * KIB * KIB,
  maxAgeMs: 30 * DAY_MS,
  maxAgeWithoutAppMs: 7 * DAY_MS,
};

const savedLineSchema = z.object({
  time: z.string(),
  stream: z.enum(['stdout', 'stderr']),
  text: z.string(),
});
export type SavedLine = z.output<typeof savedLineSchema>;

const savedContainerSchema = z.object({
  id: z.string(),
  name: z.string(),
  service: z.string(),
  lines: z.array(savedLineSchema),
  /** Why lines are missing, such as a logging driver that Docker cannot read. */
  problem: z.string().optional(),
});
export type SavedContainer = z.output<typeof savedContainerSchema>;

export const savedLogSchema = z.object({
  /** The deploy ID of the release. */
  release: z.string(),
  /** The ID of the operation that removed the containers. Empty if the node removed them itself. */
  operation: z.string(),
  /** Whether the operation started these containers and was undone. */
  failed: z.boolean(),
  /** The tenant who owned the app. Empty for an operator's app. */
  owner: z.string(),
  /** In Unix milliseconds. */
  savedAt: z.number(),
  containers: z.array(savedContainerSchema),
});

/** The end of the logs of one release's containers, which one operation removed on one node. */
export type SavedLog = z.output<typeof savedLogSchema>;

/** Returns the last lines whose stored form fits into `maxBytes`. */
function lastLinesWithin(lines: readonly SavedLine[], maxBytes: number): SavedLine[] {
  let bytes = 0;
  const lastDropped = lines.findLastIndex((line) => {
    bytes += Buffer.byteLength(JSON.stringify(line)) + 1;
    return bytes > maxBytes;
  });
  return lines.slice(lastDropped + 1);
}

/** Adds containers to a saved log. Small logs stay complete, and the others share the rest. */
export function mergeSavedLogs(earlier: SavedLog | undefined, added: SavedLog): SavedLog {
  const byId = new Map(earlier?.containers.map((each) => [each.id, each]));
  for (const container of added.containers) {
    const keepsEarlier = container.problem !== undefined && byId.has(container.id);
    if (!keepsEarlier) byId.set(container.id, container);
  }
  const bytesOf = ({ lines }: SavedContainer) => Buffer.byteLength(JSON.stringify(lines));
  const smallestFirst = [...byId.values()].sort((one, other) => bytesOf(one) - bytesOf(other));
  let freeBytes = SAVED_LOG_LIMITS.logBytes;
  const containers = smallestFirst.map((container, index) => {
    const share = Math.min(SAVED_LOG_LIMITS.containerBytes, freeBytes / (smallestFirst.length - index));
    const shortened = { ...container, lines: lastLinesWithin(container.lines, share) };
    freeBytes -= bytesOf(shortened);
    return shortened;
  });
  return { ...added, containers };
}

/**
 * Whether compose has kept all containers, as in a restart without changes. Their lines are then
 * part of the current logs.
 */
export const isStillCurrent = ({ failed, containers }: SavedLog, existingIds: ReadonlySet<string>): boolean =>
  !failed && containers.every(({ id }) => existingIds.has(id));

/** Returns those of an app's saved logs that exceed the number of good or failed logs. */
export function surplusLogs<T extends Pick<SavedLog, 'failed' | 'savedAt'>>(logs: readonly T[]): T[] {
  const newestFirst = logs.toSorted((one, other) => other.savedAt - one.savedAt);
  return [
    ...newestFirst.filter(({ failed }) => !failed).slice(SAVED_LOG_LIMITS.goodLogs),
    ...newestFirst.filter(({ failed }) => failed).slice(SAVED_LOG_LIMITS.failedLogs),
  ];
}
