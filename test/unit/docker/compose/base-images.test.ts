import { expect, it } from 'vitest';
import { createBaseImageCollector } from '../../../../src/docker/compose/base-images.ts';

const digest = (character: string) => `sha256:${character.repeat(64)}`;

/** The output of `docker compose build` for two services that are built at once. */
const output = [
  '#1 [web internal] load build definition from Dockerfile',
  '#2 [web internal] load metadata for docker.io/library/node:24',
  `#3 [web build 1/3] FROM docker.io/library/node:24@${digest('a')}`,
  '#3 CACHED',
  `#4 [web stage-1 1/2] FROM docker.io/library/nginx:latest@${digest('b')}`,
  `#5 [db 1/2] FROM registry.example.com:5000/base/postgres:17@${digest('c')}`,
  `#6 FROM docker.io/tools/wait:1@${digest('d')}`,
  '#7 [db 1/4] FROM docker.io/library/local:1',
  `#8 0.321 #9 [web 1/2] FROM docker.io/library/forged:1@${digest('e')}`,
  `#8 0.322 [1/2] FROM docker.io/library/forged:1@${digest('e')}`,
];

function basesOf(dockerfile: string, args: Record<string, string | null> = {}) {
  const collector = createBaseImageCollector();
  for (const line of output) collector.addLine(line);
  return collector.baseImagesOf({ dockerfile, args });
}

it.each<[string, object, Record<string, string | null>?]>([
  [
    'FROM node:24 AS build\nRUN true\nFROM nginx\nCOPY --from=build /a /a',
    { 'node:24': 'a', 'nginx:latest': 'b' },
  ],
  [`ARG V=22\nfrom --platform=$BUILDPLATFORM node:\${V} as x`, { 'node:24': 'a' }, { V: '24' }],
  [`ARG V="24" OTHER=1\nARG IMAGE=node:$V\nFROM \${IMAGE}`, { 'node:24': 'a' }],
  [`FROM node:\${V:-24}`, { 'node:24': 'a' }],
  ['ARG V\nFROM docker.io/library/node:$V', { 'node:24': 'a' }, { V: null }],
  ['FROM registry.example.com:5000/base/postgres:17', { 'registry.example.com:5000/base/postgres:17': 'c' }],
  ['FROM scratch\nCOPY --from=tools/wait:1 /wait /', { 'tools/wait:1': 'd' }],
  ['FROM scratch\nRUN --mount=type=bind,from=tools/wait:1,target=/x true', { 'tools/wait:1': 'd' }],
  ['FROM forged:1\nFROM nod', {}],
])('finds the base images that Docker used for %j', (dockerfile, expected, args = {}) => {
  const bases = Object.entries(expected).map(([name, character]) => [name, digest(character)]);
  expect(basesOf(dockerfile, args)).toEqual(Object.fromEntries(bases));
});

it('keeps the digest in the name of a base image that is referenced by digest', () => {
  const pinned = `node:24@${digest('a')}`;
  expect(basesOf(`FROM ${pinned}`)).toEqual({ [pinned]: digest('a') });
});

it('reports a local base image with an empty digest', () => {
  expect(basesOf('FROM local:1')).toEqual({ 'local:1': '' });
});
