import { expect, it } from 'vitest';
import type { CliSession } from '../../../../src/cli/session.ts';
import { askForRestoreTime } from '../../../../src/cli/volumes/restore-time.ts';

const earlier = Date.parse('2020-03-01T10:00:00Z');
const later = Date.parse('2020-03-01T11:00:00Z');

it.each([
  ['1', 0, later],
  ['2', 0, earlier],
  ['1', 300, later + 300],
  ['2', 300, earlier + 300],
])(
  'choice %s is a time that covers two volumes that were saved %i ms apart',
  async (answer, gapMs, expected) => {
    const snapshots = [earlier, later].flatMap((at) => [
      { volume: 'shop_db', kind: 'plain', at },
      { volume: 'shop_files', kind: 'plain', at: at + gapMs },
    ]);
    const session = { connection: { call: async () => ({ snapshots }) } } as unknown as CliSession;
    const prompt = async (question: string) => {
      expect(question).toContain('from 1 to 2,');
      return answer;
    };
    expect(await askForRestoreTime(session, prompt, { app: 'shop', volumes: [] })).toBe(
      new Date(expected).toISOString(),
    );
  },
);
