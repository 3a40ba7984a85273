import { expect, it } from 'vitest';
import { parseImageReference } from '../../../../src/docker/images/image-name.ts';
import { findNewerTags, isVersionTag } from '../../../../src/docker/images/newer-tags.ts';

const TAGS: Record<string, string> = {
  postgres: `9.5.25 9.6.24 9.5 9.6 15 17 17.2 17.3 17.10 18 18.1 19beta1 19rc1 17-alpine 18-alpine 19beta1-alpine
    17.2-alpine3.20 17.3-alpine3.20 17.4-alpine3.21 17-bookworm alpine latest`,
  mariadb:
    '10.11 11.4 11.8 12.0 12.1-rc 11.4.2-noble 11.4.5-noble 11.8.2-noble 11.4.9-ubi9 12.1.1-noble-rc lts',
  wordpress: `6.5-php8.2-apache 6.7-php8.2-apache 6.8-php8.3-apache 6.8-php8.2-fpm 6.7.1-php8.2-apache
    beta-6.9-php8.2-apache cli-2.10 cli-2.11 php8.3-apache`,
  node: '8 9 22 24 22.9.0-slim 22.11.0-slim 24.1.0-slim 24.1.0 iron 4711 20250101 lts-alpine',
  nextcloud: '29.0.4-apache 29.0.16-apache 30.0.1-apache 31.0.5-apache 32.0.0-fpm 32.0.0RC1-apache stable',
  'gitlab/gitlab-ce':
    '17.2.1-ce.0 17.2.9-ce.0 17.2.9-ce.1 17.11.2-ce.0 18.0.1-ce.0 18.1.0-rc42.ce.0 18.2.0-ee.0 rc',
  traefik: 'v1.2.3 v1.2.10 v1.7.0 v3.1.0 3.2.0 v3.3.0-rc1 v4.0.0-beta.2 v2.0.0-rc1 v2.0.0',
  python: '3.12.4 3.12.9 3.13.1 3.14.0a7 3.14.0b1 3.14.0rc1 3.15-rc',
  debian: 'bookworm-20240926-slim bookworm-20250113-slim trixie-20250811-slim bookworm-20250203',
  alpine: '3 3.20 3.21 20240923 20250108 23456789 edge',
  'minio/minio':
    'RELEASE.2024-10-13T13-34-11Z RELEASE.2025-04-22T22-12-26Z RELEASE.2025-09-07T16-13-09Z-cpuv1',
  'ghcr.io/home-assistant/home-assistant':
    '2024.10.1 2024.10.4 2024.12.5 2025.1.0 2025.2.0b3 2025.2.0.dev20250110',
  'lscr.io/linuxserver/sonarr': `4.0.9.2332-ls253 4.0.9.2332-ls254 4.0.9.2332-ls1000 4.1.0.12-ls260
    develop-4.2.0.1-ls90 arm64v8-4.0.9-ls253 arm64v8-4.0.10-ls255 amd64-4.0.11-ls256`,
  'linuxserver/plex': '1.40.5.8897-e5987a19d-ls232 1.41.0.8994-f2c27da23-ls233',
  'bitnami/redis': '7.4.0-debian-12-r2 7.4.0-debian-12-r11 7.4.1-debian-11-r0',
  'pgvector/pgvector': 'pg16 pg17 0.7.4-pg16 0.8.0-pg16 0.8.1-pg17',
  'postgis/postgis': '16-3.4 16-3.5 17-3.4 18-3.6',
  'eclipse-temurin': '21.0.4_7-jre 21.0.5_11-jre 23.0.1_11-jdk',
  'team/shop':
    'build-98 build-104 pr-7 pr-9 1234567 7654321 sha-1a2b3c4 sha-2a2b3c4 3e747d0 4e747d0 1.2-nightly 1.3-nightly',
};

it.each([
  ['postgres:17', 'major 18'],
  ['postgres:17.2', 'minor 17.10, major 18.1'],
  ['postgres:17-alpine', 'major 18-alpine'],
  ['postgres:17.2-alpine3.20', 'minor 17.3-alpine3.20'],
  ['postgres:9.5.25', 'major 9.6.24'],
  ['postgres:18beta1-alpine', 'patch 18-alpine'],
  ['postgres:18', ''],
  [`postgres:17@sha256:${'a'.repeat(64)}`, 'major 18'],
  ['mariadb:11.4', 'minor 11.8, major 12.0'],
  ['mariadb:11.4.2-noble', 'patch 11.4.5-noble, minor 11.8.2-noble'],
  ['wordpress:6.5-php8.2-apache', 'minor 6.7-php8.2-apache'],
  ['wordpress:cli-2.10', 'minor cli-2.11'],
  ['wordpress:beta-6.5-php8.2-apache', ''],
  ['node:8', 'major 24'],
  ['node:22.9.0-slim', 'minor 22.11.0-slim, major 24.1.0-slim'],
  ['nextcloud:29.0.4-apache', 'patch 29.0.16-apache, major 31.0.5-apache'],
  ['gitlab/gitlab-ce:17.2.1-ce.0', 'patch 17.2.9-ce.1, minor 17.11.2-ce.0, major 18.0.1-ce.0'],
  ['traefik:v1.2.3', 'patch v1.2.10, minor v1.7.0, major v3.1.0'],
  ['traefik:v2.0.0-rc1', 'patch v2.0.0, major v3.1.0'],
  ['python:3.12.4', 'patch 3.12.9, minor 3.13.1'],
  ['python:3.14.0a7', ''],
  ['debian:bookworm-20240926-slim', 'major bookworm-20250113-slim'],
  ['alpine:3', ''],
  ['alpine:20240923', 'major 20250108'],
  ['minio/minio:RELEASE.2024-10-13T13-34-11Z', 'major RELEASE.2025-04-22T22-12-26Z'],
  ['ghcr.io/home-assistant/home-assistant:2024.10.1', 'patch 2024.10.4, minor 2024.12.5, major 2025.1.0'],
  ['lscr.io/linuxserver/sonarr:4.0.9.2332-ls253', 'patch 4.0.9.2332-ls1000, minor 4.1.0.12-ls260'],
  ['lscr.io/linuxserver/sonarr:arm64v8-4.0.9-ls253', 'patch arm64v8-4.0.10-ls255'],
  ['linuxserver/plex:1.40.5.8897-e5987a19d-ls232', 'minor 1.41.0.8994-f2c27da23-ls233'],
  ['bitnami/redis:7.4.0-debian-12-r2', 'patch 7.4.0-debian-12-r11'],
  ['pgvector/pgvector:pg16', 'major pg17'],
  ['pgvector/pgvector:0.7.4-pg16', 'minor 0.8.0-pg16'],
  ['postgis/postgis:16-3.4', 'major 17-3.4'],
  ['eclipse-temurin:21.0.4_7-jre', 'patch 21.0.5_11-jre'],
  ['team/shop:build-98', 'major build-104'],
  ['team/shop:pr-7', ''],
  ['team/shop:1.2-nightly', ''],
])('the newer tags of %s are: %s', (image, expected) => {
  const reference = parseImageReference(image);
  const tags = TAGS[reference.name].split(/\s+/);
  for (const ordered of [tags, tags.toReversed()]) {
    const found = findNewerTags(reference, ordered).map(({ change, tag }) => `${change} ${tag}`);
    expect(found.join(', ')).toBe(expected);
  }
});

it.each(['latest', 'lts-alpine', 'php8.2-apache', 'arm64v8-latest', '1234567', '3e747d0', 'sha-1a2b3c4'])(
  'the tag %s has no version',
  (tag) => expect(isVersionTag(tag)).toBe(false),
);

it.each(['', 'a b', 'host/../x:1', 'user@host/x:1', 'host/x?y:1', 'x:1/'])(
  '%j is not an image reference',
  (text) => expect(parseImageReference(text)).toBeUndefined(),
);
