import { describe, expect, it } from 'vitest';
import { isWorthAnotherRound } from '../../../../src/engine/planner/rounds.ts';

const MIB = 1024 * 1024;

describe('another send round while the app runs', () => {
  it.each<[string, number[], number, boolean]>([
    ['follows a large round', [2048], 5, true],
    ['is skipped after a small round, which is quick enough during the stop', [16], 5, false],
    ['is skipped if nothing was sent', [0], 5, false],
    ['follows a round of less than half the previous size', [2048, 1000], 5, true],
    ['is skipped after a round of half the previous size', [2048, 1024], 5, false],
    ['is skipped after a round that grew', [100, 2048], 5, false],
    ['depends only on the last two rounds', [100, 2048, 1000], 5, true],
    ['is skipped once a round has shrunk to 16 MiB', [2048, 16], 5, false],
    ['follows a round of just over 16 MiB', [2048, 17], 5, true],
    ['follows below the round limit', [2048, 1000, 400, 100], 5, true],
    ['is skipped at the round limit', [2048, 1000, 400, 100, 40], 5, false],
    ['is skipped if only one round was requested', [2048], 1, false],
  ])('%s: %j MiB with a limit of %i rounds', (_, sent, maxRounds, expected) => {
    expect(
      isWorthAnotherRound(
        sent.map((mib) => mib * MIB),
        maxRounds,
      ),
    ).toBe(expected);
  });
});
