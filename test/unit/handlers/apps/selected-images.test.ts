import { expect, it } from 'vitest';
import { withBaseDigests } from '../../../../src/docker/compose/base-images.ts';
import { imageSelectionOf, parseImageDigests } from '../../../../src/handlers/apps/deploy/selected-images.ts';

const DIGEST = `sha256:${'a'.repeat(64)}`;

it('updates only the services that use a requested image, and keeps their other base images', () => {
  const images = {
    ids: { 'shop-web': 'i1', 'postgres:17': 'i2', 'redis:8': 'i3' },
    services: { web: 'i1', db: 'i2', cache: 'i3' },
    origins: { i1: { 'node:24': 'n1', 'nginx:1': 'x1', local: '' }, i2: { 'postgres:17': 'p1' } },
  };
  const imageDigests = parseImageDigests(
    ['node:24', 'redis:8', 'unused:1'].map((name) => `${name}@${DIGEST}`),
    true,
  );
  const old = { deploy_id: 'd1' };
  expect(
    imageSelectionOf({ spec: { imageDigests }, old, releases: [{ record: old, images }] } as never),
  ).toEqual({
    digests: { 'node:24': DIGEST, 'nginx:1': 'x1', 'redis:8': DIGEST },
    kept: { db: 'i2' },
  });
});

it.each([
  [['node:24'], true, 'NAME@DIGEST'],
  [[`node:24\nRUN x@${DIGEST}`], true, 'NAME@DIGEST'],
  [Array.from({ length: 201 }, () => `a@${DIGEST}`), true, 'at most 200'],
  [[`node:24@${DIGEST}`], false, 'newest_images'],
])('rejects the invalid `image_digests` of case %#', (references, isUpdate, message) => {
  expect(() => parseImageDigests(references, isUpdate)).toThrow(message);
});

it('names base images by digest in a Dockerfile, but not the stages that have their names', () => {
  const dockerfile = `ARG V=22
FROM --platform=linux/amd64 docker.io/library/node:$V AS build
FROM nginx AS nginx
FROM "alpine:3"
COPY --from=nginx /a /a
COPY --from=node:24 /b /b`;
  expect(
    withBaseDigests({ dockerfile, args: { V: '24' } }, { 'node:24': 'n', 'nginx:latest': 'x' }),
  ).toBe(`ARG V=22
FROM --platform=linux/amd64 node:24@n AS build
FROM nginx:latest@x AS nginx
FROM "alpine:3"
COPY --from=nginx /a /a
COPY --from=node:24@n /b /b`);
});
