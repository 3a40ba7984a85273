import { describe, expect, it } from 'vitest';
import { createEventBacklog } from '../../../../../src/handlers/events/detect/backlog.ts';
import {
  type ClusterEvent,
  type ClusterEventKind,
  matchesEventFilter,
  parseEventKinds,
} from '../../../../../src/handlers/events/detect/cluster-event.ts';
import { APP, NOW } from './observations.ts';

const event = (text: string, more: object = {}) =>
  ({ kind: 'app.gone', at: NOW, app: APP, text, details: {}, ...more }) as ClusterEvent;
const texts = async (items: AsyncIterable<ClusterEvent>) => {
  const found: string[] = [];
  for await (const { text } of items) found.push(text);
  return found;
};
const create = (maxSize = 3) => createEventBacklog({ maxSize, now: () => NOW });

describe('the event backlog', () => {
  it('yields events in order as they arrive, and ignores those pushed after the end', async () => {
    const backlog = create();
    const received = texts(backlog.items());
    for (const text of ['a', 'b']) backlog.push(event(text));
    await Promise.resolve();
    backlog.push(event('c'));
    backlog.end();
    backlog.push(event('too late'));
    expect(await received).toEqual(['a', 'b', 'c']);
  });

  it('drops the oldest events when full, and reports how many', async () => {
    const backlog = create();
    for (let number = 1; number <= 10_003; number++) backlog.push(event(`${number}`));
    backlog.end();
    const items = backlog.items();
    expect((await items.next()).value).toEqual({
      kind: 'watch.missed',
      at: NOW,
      details: { count: '10000' },
      text: 'Dropped 10000 events because the client read too slowly.',
    });
    expect(await texts(items)).toEqual(['10001', '10002', '10003']);
  });

  it('yields the queued events before it throws the final error', async () => {
    const backlog = create();
    backlog.push(event('a'));
    backlog.end(new Error('oh'));
    const items = backlog.items();
    expect((await items.next()).value).toMatchObject({ text: 'a' });
    await expect(items.next()).rejects.toThrow('oh');
  });
});

describe('the event filter', () => {
  const kinds = (...names: string[]) => parseEventKinds(names);
  const lost = event('', { kind: 'node.lost', app: undefined, node: 'node3' });
  const died = event('', { kind: 'container.died', node: 'node3' });

  it.each<[string, { app?: string; node?: string; kinds?: Set<ClusterEventKind> }, boolean, boolean]>([
    ['no condition', {}, true, true],
    ['an app', { app: APP }, false, true],
    ['another app', { app: 'other' }, false, false],
    ['a node', { node: 'node3' }, true, true],
    ['another node', { node: 'node1' }, false, false],
    ['a kind', { kinds: kinds('node.lost') }, true, false],
    ['a prefix and a kind', { kinds: kinds('container', 'app.gone') }, false, true],
    ['an app and a prefix', { app: APP, kinds: kinds('node') }, false, false],
  ])('selects the matching events and all watch events for %s', (_, conditions, isLost, isDied) => {
    const filter = { app: '', node: '', kinds: new Set<ClusterEventKind>(), ...conditions };
    expect([matchesEventFilter(filter, lost), matchesEventFilter(filter, died)]).toEqual([isLost, isDied]);
    expect(matchesEventFilter(filter, event('', { kind: 'watch.missed' }))).toBe(true);
  });

  it('rejects an unknown kind', () => {
    expect(() => kinds('node.lots')).toThrow('"node.lots" is not a kind of cluster event.');
    expect(() => kinds('')).toThrow('is not a kind');
  });
});
