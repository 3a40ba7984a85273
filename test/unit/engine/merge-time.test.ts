import { expect, it } from 'vitest';
import { conversionsField, isBeforeMerge } from '../../../src/app/databases/conversions.ts';
import { parseRecord, recordSchema } from '../../../src/app/record.ts';
import { commitWrites } from '../../../src/engine/operations/change.ts';

const old = recordSchema.parse({ repo_url: 'r', branch: 'b', master: 'n1', deploy_id: 'one' });

function commit(previous: typeof old, volumes: string[], extended: string[]) {
  const record = { ...previous, ...conversionsField(previous, { volumes, target: undefined }) };
  const existing = { name: 'shop', index: 1, record: previous };
  const [write] = commitWrites({ app: 'shop', change: { record, extended }, existing }, new Map(), []);
  return parseRecord('shop', write.value);
}

it('records when volumes were merged, and keeps that time through a later database conversion', () => {
  const lastOldSnapshot = Date.now();
  const merged = commit(old, ['shop_data', 'shop_db'], ['shop_data']);
  for (const record of [merged, commit(merged, ['shop_data'], [])]) {
    expect(isBeforeMerge(record, 'shop_data', { at: lastOldSnapshot * 1000 })).toBe(true);
    expect(isBeforeMerge(record, 'shop_data', { at: (Date.now() + 1) * 1000 })).toBe(false);
    expect(isBeforeMerge(record, 'shop_db', { at: lastOldSnapshot * 1000 })).toBe(false);
  }
});
