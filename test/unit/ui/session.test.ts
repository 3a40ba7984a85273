import { expect, test } from 'vitest';
import { createUiSession } from '../../../src/ui/session.ts';

test('a second drill is rejected while one is running', async () => {
  const { operations } = createUiSession({
    connection: () => new Promise(() => undefined), // The first drill waits here forever.
    discard: () => undefined,
  });
  operations.start('Drill', { app: 'shop' });
  const next = operations.start('Drill', { app: 'blog' });
  const errorOfSecond = () => operations.all.get().find(({ id }) => id === next)?.error;
  await expect
    .poll(errorOfSecond)
    .toMatchObject({ code: 'refused', message: 'Another drill is already running from this machine.' });
  expect(operations.all.get().filter(({ ended }) => ended === undefined)).toHaveLength(1);
});
