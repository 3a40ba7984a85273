import type { HeldSnapshot__Output as HeldSnapshot } from '../../generated/covey/v1/HeldSnapshot.ts';
import { formatAge, MINUTE_MS } from '../../lib/durations.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { formatTable, formatUtcTime } from '../output.ts';
import type { Prompt } from '../prompt.ts';
import type { CliSession } from '../session.ts';

/** This many of the latest snapshots of users and operations are offered, however close they are. */
const MAX_REQUESTED_CHOICES = 3;

/** An app without snapshot sets saves its volumes one after another, within this time. */
const SAME_ROUND_MS = 15_000;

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
  const choices = timeChoicesOf(lastOfEachRound(snapshots), now);
  if (choices.length < 2) return '';

  const question = `Type a number from 1 to ${choices.length}, a time in UTC, or an age such as 10m: `;
  const advice = 'A snapshot from after a mistake contains that mistake. Choose one from before it:';
  let answer = await prompt([advice, choicesTable(choices, now), question].join('\n'));
  while (!TIME_START.test(answer)) {
    const choice = choices[Number(answer) - 1];
    // The newest choice needs its time too, because replication takes snapshots during the prompt.
    if (choice) return new Date(choice.at).toISOString();
    answer = await prompt(question);
  }
  return answer;
}

/**
 * Returns the last of the snapshots that were taken together, oldest first. The time of an earlier one
 * would restore the other volumes from the previous round.
 */
function lastOfEachRound(oldestFirst: readonly HeldSnapshot[]): HeldSnapshot[] {
  const rounds: HeldSnapshot[][] = [];
  for (const [at, simultaneous] of Map.groupBy(oldestFirst, (each) => each.at)) {
    const round = rounds.at(-1);
    const isContinued = (earlier: HeldSnapshot) =>
      at - earlier.at <= SAME_ROUND_MS && simultaneous.every(({ volume }) => volume !== earlier.volume);
    if (round?.every(isContinued)) round.push(...simultaneous);
    else rounds.push(simultaneous);
  }
  return rounds.flatMap((round) => round.slice(-1));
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

function choicesTable(choices: readonly HeldSnapshot[], now: number): string {
  const rows = choices.map(({ at, periodic }, index) => [
    String(index + 1),
    formatUtcTime(at),
    formatAge(now - at),
    periodic ? 'periodic' : 'plain',
  ]);
  return formatTable(['#', 'DATE', 'AGE', 'KIND'], rows, '');
}
