import { expect, it } from 'vitest';
import { z } from 'zod';
import { warningDetailsSchema } from '../../../src/lib/warning-schema.ts';
import {
  createWarning,
  readProgressWarning,
  readWarnings,
  warningFields,
} from '../../../src/lib/warnings.ts';

const warning = createWarning('slave-down', { node: 'n2', message: 'n2 is down.', fix: 'Start it.' });
const overTheWire = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

it('a warning gets its kind from its reason, and its message has one line', () => {
  expect(createWarning('hook-failed', { message: 'sh exited with 1.\n    no lock' })).toEqual({
    kind: 'operation',
    reason: 'hook-failed',
    severity: 'warning',
    message: 'sh exited with 1. [output: no lock]',
  });
});

it('a current peer reads the fields of a step result, and an older peer reads the text', () => {
  const older = z.object({ warnings: z.array(z.string()) });
  const current = older.extend({ warningDetails: warningDetailsSchema });
  const result = overTheWire(warningFields([warning]));
  expect(readWarnings(current.parse(result))).toEqual([warning]);
  expect(older.parse(result)).toEqual({ warnings: ['n2 is down. Start it.'] });
});

it.each([[[{ ...warning, severity: 'critical' }]], [[{ ...warning, fix: null }]], [null]])(
  'a step result with the invalid details %j is read by its text',
  (warningDetails) => {
    const schema = z.object({ warnings: z.array(z.string()), warningDetails: warningDetailsSchema });
    const result = schema.parse({ warnings: ['n2 is down.'], warningDetails });
    expect(readWarnings(result)).toEqual([createWarning('unclassified', { message: 'n2 is down.' })]);
  },
);

it("an older peer's text becomes an unclassified warning", () => {
  const unclassified = { kind: 'operation', reason: 'unclassified', severity: 'warning', message: 'old' };
  expect(readWarnings({ warnings: ['old'], warningDetails: [] })).toEqual([unclassified]);
  expect(readProgressWarning({ warning: 'old', warningDetail: null })).toEqual(unclassified);
  expect(readProgressWarning({ warning: '', warningDetail: null })).toBeUndefined();
});
