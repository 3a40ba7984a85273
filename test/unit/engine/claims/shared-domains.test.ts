import { expect, it } from 'vitest';
import { type NamedRecord, parseRecord } from '../../../../src/app/record.ts';
import { isSplit } from '../../../../src/app/shared-hosts.ts';
import { checkClaimConflicts } from '../../../../src/engine/claims/conflicts.ts';

/** Returns an app with settings and one HTTPS address, on a node that is named like the app. */
function appOf(name: string, address: string, fields: object = {}): NamedRecord {
  const record = {
    repo_url: `covey://apps/${name}`,
    branch: 'covey-up',
    master: name,
    domains: [address.replace(/\/.*/, '')],
    urls: `https://${address}`,
    settings: {},
    ...fields,
  };
  return { name, record: parseRecord(name, JSON.stringify(record)) };
}

it.each([
  ['*.a.org', null, '*.a.org', null, 'address https://*.a.org belongs to old'],
  ['x.a.org/api', null, 'x.a.org/api', null, 'address https://x.a.org/api belongs to old'],
  ['x.a.org/api', 'ann', 'x.a.org', 'bob', 'domain x.a.org belongs to old'],
  ['x.a.org/api', 'ann', 'x.a.org', null, 'domain x.a.org belongs to old'],
  ['x.a.org', 'ann', '*.a.org', 'bob', 'domain x.a.org overlaps a domain of old'],
  ['x.a.org', 'ann', '*.a.org', null, 'domain x.a.org overlaps a domain of old'],
  ['*.a.org', 'ann', 'x.a.org', 'bob', 'domain *.a.org overlaps a domain of old'],
])('%s of %s conflicts with %s of %s', (address, owner, existing, existingOwner, message) => {
  const others = [appOf('old', existing, { owner: existingOwner })];
  expect(() => checkClaimConflicts(appOf('new', address, { owner }), others)).toThrow(message);
});

it.each([
  ['x.a.org', 'ann', '*.a.org', 'ann'],
  ['x.a.org/api', 'ann', 'x.a.org', 'ann'],
  ['x.a.org', null, '*.a.org', 'bob'],
  ['*.a.org', null, 'x.a.org', 'bob'],
  ['y.x.a.org', 'ann', '*.a.org', 'bob'],
  ['*.x.a.org', 'ann', '*.a.org', 'bob'],
])('%s of %s does not conflict with %s of %s', (address, owner, existing, existingOwner) => {
  const others = [appOf('old', existing, { owner: existingOwner })];
  expect(checkClaimConflicts(appOf('new', address, { owner }), others)).toEqual([]);
});

it('a tenant can redeploy a wildcard under which an operator has since added a host', () => {
  const app = appOf('new', '*.a.org', { owner: 'ann' });
  const context = { before: app.record };
  expect(checkClaimConflicts(app, [appOf('old', 'x.a.org')], [], context)).toEqual([]);
});

const CLIENT_AUTH = 'x.a.org {\n\ttls {\n\t\tclient_auth {\n\t\t\tmode require\n\t\t}\n\t}\n}';

it.each([
  ['neither app has settings', { settings: null }, { settings: null }, false],
  ['one app has settings', { settings: null }, {}, false],
  ['one app requires client certificates', { caddyfile: CLIENT_AUTH }, {}, true],
])('a host on two nodes is split or not if %s', (_, one, other, expected) => {
  expect(isSplit('x.a.org', appOf('one', 'x.a.org', one), appOf('two', 'x.a.org/api', other))).toBe(expected);
});
