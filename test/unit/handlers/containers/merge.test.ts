import { expect, it, vi } from 'vitest';
import { createFunnel, mergeSorted } from '../../../../src/handlers/containers/merge.ts';

const { signal } = new AbortController();

async function* streamOf(...items: string[]): AsyncGenerator<string, void> {
  yield* items;
}

it('merges sources by key and preserves the order within each source', async () => {
  const merged = mergeSorted([streamOf('a1', 'c1', 'b1'), streamOf(), streamOf('b2', 'd2')], (item) =>
    item.slice(0, 1),
  );
  expect(await Array.fromAsync(merged)).toEqual(['a1', 'b2', 'c1', 'b1', 'd2']);
});

it('closes all sources if one fails or the consumer stops reading', async () => {
  const closed: string[] = [];
  async function* source(name: string, fails: boolean): AsyncGenerator<string, void> {
    try {
      yield name;
      if (fails) throw new Error('broken');
      yield name;
    } finally {
      closed.push(name);
    }
  }
  const broken = mergeSorted([source('a', true), source('b', false)], (item) => item);
  await expect(Array.fromAsync(broken)).rejects.toThrow('broken');
  expect(closed).toEqual(['a', 'b']);
  for await (const _ of mergeSorted([source('c', false), source('d', false)], (item) => item)) break;
  expect(closed).toEqual(['a', 'b', 'c', 'd']);
});

it("a funnel's put resolves only after the item has been consumed", async () => {
  const funnel = createFunnel<number>();
  const consumed: number[] = [];
  const put = (item: number) => funnel.put(item, signal).then(() => consumed.push(item));
  const all = Promise.all([put(1), put(2)]);
  const items = funnel.items();
  expect((await items.next()).value).toBe(1);
  expect(consumed).toEqual([]);
  expect((await items.next()).value).toBe(2);
  await vi.waitFor(() => expect(consumed).toEqual([1]));
  const third = items.next();
  await all;
  funnel.end();
  expect(await third).toEqual({ value: undefined, done: true });
});

it('a funnel yields queued items before its error, and a put can be aborted', async () => {
  const funnel = createFunnel<number>();
  const controller = new AbortController();
  const put = funnel.put(1, controller.signal);
  funnel.end(new Error('over'));
  funnel.end();
  const items = funnel.items();
  expect((await items.next()).value).toBe(1);
  await expect(items.next()).rejects.toThrow('over');
  await put;
  const late = funnel.put(2, controller.signal);
  controller.abort(new Error('enough'));
  await expect(late).rejects.toThrow('enough');
});
