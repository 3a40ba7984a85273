import { expect, it } from 'vitest';
import { dataRisksOf } from '../../../../src/app/changes/data-risks.ts';

const stored = { paths: [{ path: './data', use: 'data' }], volumes: ['shop_data'] };

it.each([
  ['stays replicated', { path: './data', volume: 'shop_data', protection: 'replicated' }, []],
  ['is code', { path: './src', protection: 'release' }, []],
  [
    'becomes a cache',
    { path: './data', protection: 'cache' },
    ['./data is no longer replicated or backed up.'],
  ],
  [
    'is a database file in the release',
    { path: './app.db', protection: 'release', unprotected: true },
    ['./app.db is replaced by the copy in the source.'],
  ],
])('lists the risks of a path that %s', (_, path, risks) => {
  expect(dataRisksOf({ warnings: [], paths: [path] }, stored)).toEqual(risks);
});
