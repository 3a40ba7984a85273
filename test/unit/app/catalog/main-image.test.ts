import { expect, it } from 'vitest';
import { mainImageOf } from '../../../../src/app/catalog/main-image.ts';

const filesOf = (texts: Record<string, string>) =>
  Object.entries(texts).map(([path, text]) => ({ path, content: Buffer.from(text), isExecutable: false }));

const composeOf = (images: Record<string, string | undefined>, site?: string) =>
  JSON.stringify({
    services: Object.fromEntries(Object.entries(images).map(([name, image]) => [name, { image }])),
    ...(site && { 'x-covey': { domains: [`$\{COVEY_DOMAIN}=${site}:80`] } }),
  });

it.each([
  [
    "the template's name",
    { proxy: 'nginx:1', app: 'r.lab:5000/a/photo-album:v2' },
    'proxy',
    'photo-album:v2',
  ],
  [
    'a part of the name',
    { ml: 'a/photoalbum-ml:1', web: 'a/photoalbum-server:2' },
    'web',
    'photoalbum-server:2',
  ],
  ["its owner's name", { db: 'photo-album/postgres:14', app: 'photo-album/server:3' }, undefined, 'server:3'],
  ['the first site', { worker: 'a/jobs:1', web: 'a/site:2' }, 'web', 'site:2'],
  ['not being a database', { db: 'postgres:17', cache: 'redis:7', app: 'a/site:2' }, undefined, 'site:2'],
  ['being the only one', { db: 'postgres:17', built: undefined }, undefined, 'postgres:17'],
])('chooses the main image by %s', (_, images, site, expected) => {
  expect(mainImageOf('photo-album', filesOf({ 'compose.yaml': composeOf(images, site) }))).toBe(expected);
});

it.each([
  ['r.lab:5000/album', 'album:latest'],
  [`album:1.2@sha256:${'a'.repeat(64)}`, 'album:1.2'],
  [`album@sha256:${'a'.repeat(64)}`, 'album@sha256:aaaaaaaaaaaa'],
  [`album:$\{VERSION:-1.2}`, 'album:1.2'],
  [`album:$\{IN_FILE:-1.2}`, 'album:3.4'],
  [`album:$\{REQUIRED:?}`, ''],
  ['album:\u001b[2J', ''],
  [undefined, ''],
])('shows the image %j as %j', (image, expected) => {
  const files = filesOf({ 'docker-compose.yml': composeOf({ web: image }), '.env': 'IN_FILE="3.4" # tag\n' });
  expect(mainImageOf('album', files)).toBe(expected);
});
