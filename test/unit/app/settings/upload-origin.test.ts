import { expect, it } from 'vitest';
import { uploadOriginSchema } from '../../../../src/app/settings/upload-origin.ts';

it('an origin that 0.5.0 has stored is read unchanged', () => {
  const names = ['host', 'machine', 'directory', 'inode', 'remote', 'prefix', 'first', 'head', 'files'];
  const stored = Object.fromEntries(names.map((name) => [name, name]));
  expect(uploadOriginSchema.parse(stored)).toStrictEqual(stored);
});
