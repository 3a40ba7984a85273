import { expect, test } from 'vitest';
import { describePreview } from '../../../../../src/app/preview.ts';
import { parseRecord } from '../../../../../src/app/record.ts';
import { protectionWarnings } from '../../../../../src/app/rules/warnings.ts';
import { missingAddressListWarnings } from '../../../../../src/cluster/address-rules.ts';
import {
  previewProtection,
  restoredAccess,
} from '../../../../../src/handlers/routes/site-protection/copies.ts';
import { protectionWithRequested } from '../../../../../src/handlers/routes/site-protection/up-rules.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';

const recordWith = (fields: object) =>
  parseRecord('shop', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', ...fields }));
const named = (fields: object) => ({ name: 'shop', record: recordWith(fields) });
const rule = { site: '*', id: 'id' };
const protectedApp = { protection: [rule] };

test.each<[string, object, object | undefined, string, number | undefined, boolean]>([
  ['a new preview of an app with settings', { settings: {} }, undefined, '', 1, false],
  [
    'a new preview of an app with a private host',
    { protection: [{ ...rule, site: 'a.com' }] },
    undefined,
    '',
    1,
    false,
  ],
  ['a new preview of another app', {}, undefined, '', 0, true],
  ['a preview that opts in', {}, undefined, 'sign-in', 1, false],
  ['a preview that opts out', { settings: {} }, protectedApp, 'public', 0, true],
  ['a redeployed private preview', {}, protectedApp, '', undefined, false],
  ['a redeployed public preview', { settings: {} }, {}, '', undefined, true],
])(
  '%s gets its rules, and a warning if it is public',
  async (_, original, existing, access, count, warns) => {
    const messages: object[] = [];
    const { protection: rules } = await previewProtection(
      { app: 'preview', emit: (message) => void messages.push(message) },
      { access, password: '' },
      { original: named(original), existing: existing && named(existing) },
    );
    expect([rules?.length, messages.length > 0]).toEqual([count, warns]);
  },
);

test('an app that is being imported has no previews', () => {
  const target = { name: 'preview', repoUrl: 'r', branch: 'cart', record: undefined };
  const describe = () =>
    describePreview(named({ importing: { source: 's' } }), target, { label: '', until: 0 }, 0);
  expect(describe).toThrow('its import has not finished');
});

test('a copy of an app with one protected host is protected on all of its hosts', () => {
  const record = recordWith({ protection: [{ ...rule, site: 'shop.com' }] });
  const sitesOf = (saved, hasOtherName) =>
    restoredAccess(saved, undefined, hasOtherName).protection.map(({ site }) => site);
  expect(sitesOf(record, false)).toEqual(['shop.com']);
  expect(sitesOf(record, true)).toEqual(['shop.com', '*']);
  expect(sitesOf(recordWith({}), true)).toEqual([]);
});

test('a new rule reports the ports of its service that were already open, and hosts without HTTPS', () => {
  const entry = (ct, port) => ({
    frontend: { mode: 'tcp', bind: [`*:${port}`] },
    backends: [{ name: ct, ct, port, peer_port: port }],
  });
  const fields = {
    urls: 'http://a.com,http://b.com,https://b.com',
    caddyfile: '# caddy v2\nhttps://b.com {\n reverse_proxy web-1:80\n}\n',
    ct: { web: 'web-1', mail: 'mail-1' },
    haproxy: { ssh: entry('web-1', 2222), smtp: entry('mail-1', 25) },
  };
  expect(protectionWarnings(recordWith(fields))).toEqual([]);
  expect(protectionWarnings(recordWith({ ...fields, ...protectedApp }))).toMatchObject([
    { reason: 'protection-bypassed', message: expect.stringMatching(/: port 2222\.$/) },
    { reason: 'protection-without-tls', subject: 'a.com' },
  ]);
});

function requestProtection(protect: string[], protectFrom: string[], { fields = {}, isTenant = false } = {}) {
  const kv = fakeKv();
  kv.write('covey/config', JSON.stringify({ 'addresses.office': { value: '192.0.2.0/24' } }));
  const caller = { isTenant, signal: new AbortController().signal };
  return protectionWithRequested(kv, { app: 'shop', protect, protectFrom }, recordWith(fields), caller);
}

test('`covey up` admits only the addresses to a new site and a port, and adds them to the password of another site', async () => {
  const withPassword = { site: 'a.com', id: 'a', password_hash: 'hash' };
  const options = { fields: { protection: [withPassword] } };
  expect(await requestProtection(['a.com', 'b.com', '5432'], ['office'], options)).toMatchObject({
    protection: [
      { ...withPassword, from: ['office'], requires_both: true },
      { site: 'b.com', password_hash: '!', from: ['office'] },
    ],
    port_protection: [{ port: 5432, from: ['office'] }],
  });
});

test('`covey up` adds the sign-in to a site with addresses, and repeating it changes no rule', async () => {
  const protection = [{ site: '*', id: 'a', password_hash: '!', from: ['office'] }];
  expect((await requestProtection(['*'], [], { fields: { protection } })).protection).toEqual([
    { site: '*', id: expect.any(String), from: ['office'], requires_both: true, adds: true },
  ]);
  const fields = { protection: [{ site: '*', id: 'a', password_hash: 'hash', from: ['office'] }] };
  for (const from of [[], ['office']])
    expect((await requestProtection(['*'], from, { fields })).protection).toEqual(fields.protection);
});

test('`covey up` rejects addresses without a site, and a port without addresses', async () => {
  await expect(requestProtection([], ['office'])).rejects.toThrow('needs a site or a port');
  await expect(requestProtection(['5432'], [])).rejects.toThrow('cannot require the sign-in');
});

test('a tenant can use addresses, but no list, whether or not it exists', async () => {
  for (const name of ['office', 'home'])
    await expect(requestProtection(['*'], [name], { isTenant: true })).rejects.toMatchObject({
      code: 'denied',
    });
  expect((await requestProtection(['*'], ['10.0.0.1'], { isTenant: true })).protection).toHaveLength(1);
});

test('a restore warns about an address list that the cluster does not have', async () => {
  const rules = { port_protection: [{ port: 5432, from: ['office', '10.0.0.1'] }] };
  expect(await missingAddressListWarnings(fakeKv(), rules, new AbortController().signal)).toMatchObject([
    { reason: 'address-list-missing', subject: 'office' },
  ]);
});
