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

it('a step result has its warnings as objects and as text', () => {
  const schema = z.object({ warnings: z.array(z.string()), warningDetails: warningDetailsSchema });
  const result = schema.parse(overTheWire(warningFields([warning])));
  expect(readWarnings(result)).toEqual([warning]);
  expect(result.warnings).toEqual(['n2 is down. Start it.']);
});

it.each([[[{ ...warning, severity: 'critical' }]], [[{ ...warning, fix: null }]], [null]])(
  'the invalid warnings %j do not fail a step',
  (warningDetails) => {
    expect(warningDetailsSchema.parse(warningDetails)).toEqual([]);
  },
);

it('a progress message yields its warning, if it has one', () => {
  expect(readProgressWarning({ warningDetail: warning })).toEqual(warning);
  expect(readProgressWarning({ warningDetail: null })).toBeUndefined();
});
