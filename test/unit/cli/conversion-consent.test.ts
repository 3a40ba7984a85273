import { expect, it, vi } from 'vitest';
import { withConversionConsent } from '../../../src/cli/conversion-consent.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

const refusal = new CoveyError('refused', 'db has data of PostgreSQL 15.', { reason: 'database-conversion' });

async function deploy({ convertDatabases }: { convertDatabases?: true }): Promise<string> {
  if (!convertDatabases) throw refusal;
  return 'converted';
}

it('repeats the operation with consent if the user agrees to the conversion', async () => {
  const ask = vi.fn(async () => true);
  expect(await withConversionConsent(deploy, { yes: false, ask })).toBe('converted');
  expect(ask.mock.calls).toEqual([['db has data of PostgreSQL 15. A failure is undone. Continue?']]);
});

it.each([
  ['the user declines', async () => false],
  ['there is no terminal', undefined],
])('converts nothing if %s', async (_, ask) => {
  await expect(withConversionConsent(deploy, { yes: false, ask })).rejects.toBe(refusal);
});
