import { expect, it } from 'vitest';
import type { CliSession } from '../../../../src/cli/session.ts';
import { askForRestoreTime } from '../../../../src/cli/volumes/restore-time.ts';

const earlier = Date.parse('2020-03-01T10:00:00Z');
const later = Date.parse('2020-03-01T11:00:00Z');

const sessionWith = (snapshots: object[]) =>
  ({ connection: { call: async () => ({ snapshots }) } }) as unknown as CliSession;

it.each([
  ['1', 0, later],
  ['2', 0, earlier],
  ['1', 300, later + 300],
  ['2', 300, earlier + 300],
  ['1', 90_000, later + 90_000],
  ['2', 90_000, earlier + 90_000],
])(
  'choice %s is a time that covers two volumes that were saved %i ms apart',
  async (answer, gapMs, expected) => {
    const snapshots = [earlier, later].flatMap((at) => [
      { volume: 'shop_db', kind: 'plain', at },
      { volume: 'shop_files', kind: 'plain', at: at + gapMs },
    ]);
    const prompt = async (question: string) => {
      expect(question).toContain('from 1 to 2,');
      return answer;
    };
    expect(await askForRestoreTime(sessionWith(snapshots), prompt, { app: 'shop', volumes: [] })).toBe(
      new Date(expected).toISOString(),
    );
  },
);

it('says which volumes a choice restores from an earlier time', async () => {
  const snapshots = [
    { volume: 'shop_db', kind: 'plain', at: earlier },
    { volume: 'shop_files', kind: 'plain', at: earlier },
    { volume: 'shop_db', kind: 'plain', at: later },
  ];
  const prompt = async (question: string) => {
    const [, , newest, oldest] = question.split('\n');
    expect(newest).toMatch(/11:00.*shop_files is (1 h|60 min).* older$/);
    expect(oldest).not.toContain('older');
    return '1';
  };
  await askForRestoreTime(sessionWith(snapshots), prompt, { app: 'shop', volumes: [] });
  expect.assertions(2);
});
