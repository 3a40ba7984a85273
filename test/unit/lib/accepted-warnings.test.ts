import { expect, test } from 'vitest';
import {
  acceptWarnings,
  MAX_ACCEPTED_WARNINGS,
  splitAcceptedWarnings,
} from '../../../src/lib/accepted-warnings.ts';
import { createWarning } from '../../../src/lib/warnings.ts';

const openPort = (port: number) => createWarning('port-forwarded', { message: `Port ${port} is open.` });
const staysBehind = createWarning('data-not-replicated', { subject: 'media', message: 'It stays behind.' });
const removed = createWarning('volume-removed', { volume: 'shop_data', message: 'It is removed.' });

test('a warning about another object is shown, although one with the same reason is accepted', () => {
  expect(splitAcceptedWarnings([openPort(5432), openPort(3306)], acceptWarnings([openPort(5432)]))).toEqual({
    accepted: [openPort(5432)],
    open: [openPort(3306)],
  });
});

test('a warning about the effect of one operation is never accepted', () => {
  expect(acceptWarnings([removed])).toEqual([]);
});

test('a move repeats the warning about data that stays behind, and a deploy does not', () => {
  const warnings = [openPort(5432), staysBehind];
  const ids = acceptWarnings(warnings);
  expect(splitAcceptedWarnings(warnings, ids).open).toEqual([]);
  expect(splitAcceptedWarnings(warnings, ids, { isMove: true }).open).toEqual([staysBehind]);
});

test('warnings beyond the limit are not accepted', () => {
  const warnings = Array.from({ length: MAX_ACCEPTED_WARNINGS + 1 }, (_, port) => openPort(port));
  expect(splitAcceptedWarnings(warnings, acceptWarnings(warnings)).open).toEqual(warnings.slice(-1));
});
