import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { RELEASES } from '../../../lab/releases.ts';
import { isOlderVersion, OLDEST_PEER_VERSION } from '../../../src/lib/peer-versions.ts';
import { version } from '../../../src/lib/version.ts';

it.each([
  ['0.3.0', '0.4.0', true],
  ['0.4.0', '0.4.0', false],
  ['0.4.1', '0.4.0', false],
  ['0.10.0', '0.4.0', false],
  ['', '0.4.0', false],
])('"%s" is older than %s: %s', (one, other, expected) => {
  expect(isOlderVersion(one, other)).toBe(expected);
});

it('the oldest supported peer is the release before this version, also in install.sh', () => {
  expect(Object.keys(RELEASES).findLast((each) => isOlderVersion(each, version))).toBe(OLDEST_PEER_VERSION);
  const installer = readFileSync(new URL('../../../node/install.sh', import.meta.url), 'utf8');
  expect(installer).toContain(`\noldest=${OLDEST_PEER_VERSION}\n`);
});
