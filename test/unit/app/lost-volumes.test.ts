import { describe, expect, it } from 'vitest';
import { assertNoVolumeLost } from '../../../src/app/record.ts';

const record = { master: 'n1', slave: 'n2', volumes: ['db', 'files'] };

describe('assertNoVolumeLost', () => {
  it.each([
    ['all volumes exist', ['db', 'files'], ['db', 'files', 'another']],
    ['a missing volume is no longer used', ['db'], ['db']],
    ['a missing volume is new', ['db', 'files', 'new'], ['db', 'files']],
  ])('passes if %s', (_, used, present) => {
    expect(() => assertNoVolumeLost({ name: 'shop', record }, used, present)).not.toThrow();
  });

  it.each([
    [
      'n2',
      /^Restore the newest snapshot, or the replica on n2, with `covey snapshot restore shop`\. .* `docker volume create .* --opt empty=true db` on n1\.$/,
    ],
    [
      null,
      /^Restore the newest snapshot with `covey snapshot restore shop`\. .* `docker volume create .* --opt empty=true db` on n1\.$/,
    ],
  ])('names the lost volume and how to recover it, with slave %s', (slave, hint) => {
    expect(() =>
      assertNoVolumeLost({ name: 'shop', record: { ...record, slave } }, ['db', 'files'], ['files']),
    ).toThrow(
      expect.objectContaining({
        code: 'refused',
        message: 'The master n1 has lost volume db.',
        hint: expect.stringMatching(hint),
      }),
    );
  });
});
