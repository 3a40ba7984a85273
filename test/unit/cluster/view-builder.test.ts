import { expect, it } from 'vitest';
import { createViewBuilder, type ViewSources, viewOf } from '../../../src/cluster/view.ts';

const entry = (name: string, master: string, modifyIndex: number) => ({
  key: `app/${name}`,
  value: JSON.stringify({ repo_url: `https://git.example.com/${name}`, branch: 'main', master }),
  modifyIndex,
});
const sources = (...apps: ViewSources['apps']): ViewSources => ({ apps, maintenance: [], members: [] });

it('returns the same view as viewOf, regardless of earlier views', () => {
  const view = createViewBuilder();
  const steps = [
    sources(entry('a', 'n1', 1), entry('b', 'n1', 2)),
    sources(entry('a', 'n2', 3), entry('b', 'n1', 2)),
    sources(entry('b', 'n1', 2)),
    // Recreated after a deletion: the same text with another generation.
    sources(entry('a', 'n2', 9), { key: 'app/b', value: '{', modifyIndex: 10 }),
    // A restored Consul: the same index with another text.
    sources(entry('a', 'n1', 9), entry('b', 'n1', 10)),
  ];
  for (const each of steps) expect(view(each)).toEqual(viewOf(each));
});

it('reuses the object of an unchanged app, but not of a changed one', () => {
  const view = createViewBuilder();
  const before = view(sources(entry('a', 'n1', 1), entry('b', 'n1', 2), entry('c', 'n1', 3))).apps;
  const after = view(sources(entry('a', 'n1', 1), entry('b', 'n2', 4), entry('c', 'n1', 5))).apps;
  expect(after[0]).toBe(before[0]);
  expect(after[1]).not.toBe(before[1]);
  expect(after[2]).not.toBe(before[2]);
});

it('does not reuse the object of an app that was removed in between', () => {
  const view = createViewBuilder();
  const [before] = view(sources(entry('a', 'n1', 1))).apps;
  view(sources());
  expect(view(sources(entry('a', 'n1', 1))).apps[0]).not.toBe(before);
});

it('reuses the object of an unchanged swarm key, including its error', () => {
  const view = createViewBuilder();
  const key = (name: string, value: string) => ({ key: `swarm/${name}`, value, modifyIndex: 1 });
  const keys = (...swarm: ViewSources['apps']) => view({ ...sources(), swarm }).swarm ?? [];
  const before = keys(key('a', '{"domains": ["a.example.com"]}'), key('b', '{'));
  const after = keys(key('a', '{"domains": ["b.example.com"]}'), key('b', '{'));
  expect(after[0]).toMatchObject({ value: { domains: ['b.example.com'] } });
  expect(after[1]).toBe(before[1]);
});
