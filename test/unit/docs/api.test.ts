import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { apiPage } from '../../../docs/generate/api-page.ts';
import { findUncommented, readProtos } from '../../../docs/generate/protos.ts';
import { root } from '../../../docs/generate/root.ts';
import { clusterMethods, peerMethods } from '../../../src/rpc/proto.ts';

const protos = readProtos();
const page = apiPage(protos);

test('docs/reference/api.md is up to date', () => {
  const hasPage = readFileSync(`${root}docs/reference/api.md`, 'utf8') === page;
  expect(hasPage, 'docs/reference/api.md is outdated: run `npm run docs`').toBe(true);
});

test('every proto service, call, field and enum value has a comment', () => {
  expect(findUncommented(protos)).toEqual([]);
});

test('the API reference has a heading for every call, and its internal links resolve', () => {
  const calls = Object.entries({ Cluster: clusterMethods, Peer: peerMethods }).flatMap(([service, methods]) =>
    Object.keys(methods).map((method) => `${service}.${method}`),
  );
  const headings = [...page.matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) => heading);
  expect(headings).toEqual(expect.arrayContaining(calls));
  const anchors = headings.map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^a-z\d -]/g, '')
      .replaceAll(' ', '-'),
  );
  const links = [...page.matchAll(/\]\(#([^)]+)\)/g)].map(([, anchor]) => anchor);
  expect(links.filter((link) => !anchors.includes(link ?? ''))).toEqual([]);
  expect(new Set(anchors).size).toBe(anchors.length);
});
