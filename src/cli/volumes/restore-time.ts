import { parseMoment } from '../../app/moment.ts';
import { formatAge, MINUTE_MS } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { isReplicationSnapshot } from '../../volumes/sets.ts';
import { bySnapshotDate, parseSnapshotName, type SnapshotName } from '../../volumes/snapshot-name.ts';
import { formatTable, formatUtcTime } from '../output.ts';
import type { Prompt } from '../prompt.ts';
import type { CliSession } from '../session.ts';

/** This many of the latest snapshots of users and operations are offered, however close they are. */
const MAX_REQUESTED_CHOICES = 3;

interface TimeChoice {
  /** In Unix milliseconds. */
  at: number;
  isPeriodic: boolean;
}

/**
 * Asks which snapshots to restore, and returns the value for `--at`. It is empty for the newest ones,
 * and if there is nothing to choose from.
 * @param volumes short or full names. Empty means all volumes.
 */
export async function askForRestoreTime(
  { connection, signal }: CliSession,
  prompt: Prompt,
  { app, volumes }: { app: string; volumes: readonly string[] },
): Promise<string> {
  const reply = await connection.call(clusterMethods.Snapshots, { app }, { signal });
  const isSelected = (full: string) =>
    volumes.length === 0 || volumes.some((typed) => full === typed || full.endsWith(`_${typed}`));
  const snapshots = reply.snapshots
    .filter(({ kind, volume }) => kind !== 'unfinished' && isSelected(volume))
    .flatMap(({ name }) => parseSnapshotName(name) ?? []);
  const now = Date.now();
  const choices = timeChoicesOf(snapshots, now);
  if (choices.length < 2) return '';

  const question = `Type a number from 1 to ${choices.length}, a time in UTC, or an age such as 10m: `;
  let introduction = `A snapshot from after a mistake contains that mistake. Choose one from before it:\n${choicesTable(choices, now)}`;
  for (;;) {
    const answer = await prompt(`${introduction}\n${question}`);
    const choice = choices[Number(answer) - 1];
    if (choice) return choice === choices[0] ? '' : new Date(choice.at).toISOString();
    try {
      parseMoment(answer, now);
      return answer;
    } catch (thrown) {
      introduction = asCoveyError(thrown).message;
    }
  }
}

/** Returns a short list, newest first, in which each periodic snapshot is at least twice as old as the last. */
function timeChoicesOf(snapshots: readonly SnapshotName[], now: number): TimeChoice[] {
  const choices: TimeChoice[] = [];
  const plain = snapshots.filter(({ kind }) => kind === 'plain').sort((a, b) => bySnapshotDate(b, a));
  for (const snapshot of plain) {
    const at = Math.floor((snapshot.at ?? 0) / 1000);
    const isPeriodic = isReplicationSnapshot(snapshot);
    const last = choices.at(-1);
    if (last?.at === at) continue;
    const isFarEnough = last === undefined || last.at - at >= Math.max(now - last.at, MINUTE_MS);
    const requestedCount = choices.filter((each) => !each.isPeriodic).length;
    const isOldest = snapshot === plain.at(-1);
    if (isFarEnough || isOldest || (!isPeriodic && requestedCount < MAX_REQUESTED_CHOICES))
      choices.push({ at, isPeriodic });
  }
  return choices;
}

function choicesTable(choices: readonly TimeChoice[], now: number): string {
  const rows = choices.map(({ at, isPeriodic }, index) => [
    String(index + 1),
    formatUtcTime(at),
    formatAge(now - at),
    isPeriodic ? 'replication or a schedule' : 'a user or an operation',
  ]);
  return formatTable(['#', 'DATE', 'AGE', 'CREATED BY'], rows, '');
}
