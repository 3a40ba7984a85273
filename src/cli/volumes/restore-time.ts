import type { HeldSnapshot__Output as HeldSnapshot } from '../../generated/covey/v1/HeldSnapshot.ts';
import { formatAge, MINUTE_MS } from '../../lib/durations.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { formatTable, formatUtcTime } from '../output.ts';
import type { Prompt } from '../prompt.ts';
import type { CliSession } from '../session.ts';

/** This many of the latest snapshots of users and operations are offered, however close they are. */
const MAX_REQUESTED_CHOICES = 3;

/** Matches the start of a time or an age. The peer validates the rest. */
const TIME_START = /^\d+[-smhd]/;

/**
 * Asks which snapshots to restore, and returns the value for `--at`. It is empty if there is
 * nothing to choose from.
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
  const snapshots = reply.snapshots.filter(({ kind, volume }) => kind === 'plain' && isSelected(volume));
  const now = Date.now();
  const choices = timeChoicesOf(withoutTimesInsideRounds(snapshots), now);
  if (choices.length < 2) return '';

  const question = `Type a number from 1 to ${choices.length}, a time in UTC, or an age such as 10m: `;
  const advice = 'A snapshot from after a mistake contains that mistake. Choose one from before it:';
  let answer = await prompt([advice, choicesTable(choices, snapshots, now), question].join('\n'));
  while (!TIME_START.test(answer)) {
    const choice = choices[Number(answer) - 1];
    // The newest choice needs its time too, because replication takes snapshots during the prompt.
    if (choice) return new Date(choice.at).toISOString();
    answer = await prompt(question);
  }
  return answer;
}

/**
 * Returns one snapshot for each time that is worth offering, oldest first. An app without snapshot sets
 * saves its volumes one after another, so a time is omitted if another volume's next snapshot is closer
 * to it than that volume's previous one, and than the next one of its own volume.
 */
function withoutTimesInsideRounds(oldestFirst: readonly HeldSnapshot[]): HeldSnapshot[] {
  const byVolume = Map.groupBy(oldestFirst, ({ volume }) => volume);
  const timesOf = ({ volume }: HeldSnapshot) => (byVolume.get(volume) ?? []).map(({ at }) => at);
  return oldestFirst.filter((snapshot, index) => {
    const next = oldestFirst[index + 1];
    if (next === undefined) return true;
    const gapMs = next.at - snapshot.at;
    const replaced = timesOf(next).findLast((at) => at <= snapshot.at) ?? -Infinity;
    const following = timesOf(snapshot).find((at) => at > snapshot.at) ?? Infinity;
    return gapMs > 0 && (gapMs >= snapshot.at - replaced || gapMs >= following - next.at);
  });
}

/**
 * Returns a short list from the newest snapshot to the oldest. Each periodic one in between is at
 * least twice as old as the previous entry.
 */
function timeChoicesOf(oldestFirst: readonly HeldSnapshot[], now: number): HeldSnapshot[] {
  const choices: HeldSnapshot[] = [];
  for (const snapshot of oldestFirst.toReversed()) {
    const { at, periodic } = snapshot;
    const last = choices.at(-1);
    const isFarEnough = last === undefined || last.at - at >= Math.max(now - last.at, MINUTE_MS);
    const requestedCount = choices.filter((each) => !each.periodic).length;
    if (isFarEnough || snapshot === oldestFirst[0] || (!periodic && requestedCount < MAX_REQUESTED_CHOICES))
      choices.push(snapshot);
  }
  return choices;
}

/** Names the volumes that a time restores from an earlier snapshot, or for which it finds none. */
function describeEarlierVolumes(time: number, oldestFirst: readonly HeldSnapshot[]): string {
  return [...Map.groupBy(oldestFirst, ({ volume }) => volume)]
    .flatMap(([volume, snapshots]) => {
      const restored = snapshots.findLast(({ at }) => at <= time);
      if (restored === undefined) return `${volume} has no snapshot`;
      return time - restored.at < 1_000 ? [] : `${volume} is ${formatAge(time - restored.at)} older`;
    })
    .join(', ');
}

function choicesTable(
  choices: readonly HeldSnapshot[],
  snapshots: readonly HeldSnapshot[],
  now: number,
): string {
  const notes = choices.map(({ at }) => describeEarlierVolumes(at, snapshots));
  const hasNotes = notes.some((note) => note !== '');
  const rows = choices.map(({ at, periodic }, index) => [
    String(index + 1),
    formatUtcTime(at),
    formatAge(now - at),
    periodic ? 'periodic' : 'plain',
    ...(hasNotes ? [notes[index] ?? ''] : []),
  ]);
  return formatTable(['#', 'DATE', 'AGE', 'KIND', ...(hasNotes ? ['NOTE'] : [])], rows, '');
}
