import { expect, test } from 'vitest';
import { createDesk } from '../../../src/ui/desk.ts';

test('one drill goes at a time, since the requests of all come from here', async () => {
  const { operations } = createDesk({
    connection: () => new Promise(() => undefined), // the first one waits for an answer
    leave: () => undefined,
  });
  operations.begin('Drill', { app: 'shop' });
  const next = operations.begin('Drill', { app: 'blog' });
  const isOver = () => operations.all.get().find(({ id }) => id === next)?.error;
  await expect
    .poll(isOver)
    .toMatchObject({ code: 'refused', message: 'Another drill is already running from this machine.' });
  expect(operations.all.get().filter(({ ended }) => ended === undefined)).toHaveLength(1);
});
