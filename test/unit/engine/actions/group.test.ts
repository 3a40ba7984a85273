import { expect, expectTypeOf, it } from 'vitest';
import { certificateSteps, createActions, type transferSteps } from '../../../../src/engine/actions/table.ts';

it('rejects a table of steps in which a group is not bound', () => {
  expect(() => createActions([certificateSteps.bind({ copyCertificatesFromNode: async () => [] })])).toThrow(
    'The fetch step has no dependencies.',
  );
});

it('requires the dependencies of every step in a group, and no others', () => {
  expectTypeOf<keyof Parameters<typeof transferSteps.bind>[0]>().toEqualTypeOf<
    'handOff' | 'store' | 'isPinned' | 'sets'
  >();
});
