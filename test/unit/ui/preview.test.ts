import { expect, test } from 'vitest';
import { runPreviewOperation } from '../../../src/ui/preview.ts';

function startPreview() {
  const apps: object[] = [
    { name: 'shop', repo: 'r', branch: 'main', master: 'n1', slave: '', volumes: ['data'] },
  ];
  const operations: string[] = [];
  const calls = {
    call: async <Reply>() => ({ apps }) as Reply,
    async *stream(method: string) {
      operations.push(method);
      apps.push({ name: 'cart' });
      yield Object({ outcome: { app: 'cart' } });
    },
  };
  const request = { app: 'shop', branch: 'cart', lifetime: '7d', data: true, access: 'sign-in' };
  return {
    operations,
    progress: Array.fromAsync(runPreviewOperation(calls, request, new AbortController().signal)),
  };
}

test('a preview yields the progress of its deploy and of the copy of the data', async () => {
  const { operations, progress } = startPreview();
  expect(await progress).toHaveLength(2);
  expect(operations).toEqual(['Deploy', 'Migrate']);
});
