import { expect, test } from 'vitest';
import { describePreview } from '../../../../../src/app/preview.ts';
import { parseRecord } from '../../../../../src/app/record.ts';
import { missingAddressListWarnings } from '../../../../../src/handlers/routes/site-protection/address-rules.ts';
import {
  previewProtection,
  restoredProtection,
  withRequestedProtection,
} from '../../../../../src/handlers/routes/site-protection/deploys.ts';
import { protectionWithRequested } from '../../../../../src/handlers/routes/site-protection/up-rules.ts';
import { protectionWarnings } from '../../../../../src/handlers/routes/site-protection/warnings.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';

const recordWith = (fields: object) =>
  parseRecord('shop', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n1', ...fields }));
const named = (fields: object) => ({ name: 'shop', record: recordWith(fields) });
const rule = { site: '*', id: 'id' };
const protectedApp = { protection: [rule] };

test.each<[string, object, object | undefined, string, number | undefined, boolean]>([
  ['a new preview of an app with settings', { settings: {} }, undefined, '', 1, false],
  ['a new preview of a protected app', protectedApp, undefined, '', 1, false],
  ['a new preview of another app', {}, undefined, '', 0, true],
  ['a preview that opts in', {}, undefined, 'sign-in', 1, false],
  ['a preview that opts out', { settings: {} }, protectedApp, 'public', 0, true],
  ['a redeployed private preview', {}, protectedApp, '', undefined, false],
  ['a redeployed public preview', { settings: {} }, {}, '', undefined, true],
])(
  '%s gets its rules, and a warning if it is public',
  async (_, original, existing, access, count, warns) => {
    const messages: object[] = [];
    const rules = await previewProtection(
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

test('a deploy carries over the rules, unless the request has its own', () => {
  const deploy = (spec: object, fields: object) =>
    withRequestedProtection(
      { operation: { app: 'shop', emit: () => undefined }, spec, release: {} },
      recordWith(fields),
    );
  expect(deploy({}, protectedApp).protection).toEqual([rule]);
  expect(deploy({ protection: [] }, protectedApp)).not.toHaveProperty('protection');
});

test('a copy of an app with one protected host is protected on all of its hosts', () => {
  const record = recordWith({ protection: [{ ...rule, site: 'shop.com' }] });
  expect(restoredProtection(record, false)).toEqual(record.protection);
  expect(restoredProtection(record, true).map(({ site }) => site)).toEqual(['shop.com', '*']);
  expect(restoredProtection(recordWith({}), true)).toEqual([]);
});

test('ports that bypass Caddy and hosts without HTTPS are reported for a protected app', () => {
  const fields = { urls: 'http://a.com,http://b.com,https://b.com', haproxy: { ssh: {} } };
  const ports = ['', '127.0.0.1'].map((address, from) => ({
    service: 'web',
    from,
    to: from,
    protocol: 'tcp',
    address,
  }));
  expect(protectionWarnings(recordWith(fields), ports)).toEqual([]);
  expect(protectionWarnings(recordWith({ ...fields, ...protectedApp }), ports)).toMatchObject([
    { message: expect.stringMatching(/HAPROXY section ssh, port 0 of the service web\.$/) },
    { reason: 'protection-without-tls', subject: 'a.com' },
  ]);
});

test.each([
  ['unknown', undefined],
  ['known', [{ service: 'web', from: 8123, to: 8123, protocol: 'tcp', address: '' }]],
])("a protected site's port on the host network is reported if the release's ports are %s", (_, ports) => {
  const caddyfile = '# caddy v2\nhttps://a.com {\n reverse_proxy shop-web-1.host.covey:8123\n}\n';
  const record = recordWith({ ...protectedApp, caddyfile, ct: { web: 'shop-web-1' } });
  expect(protectionWarnings(record, ports)).toMatchObject([
    {
      reason: 'protection-bypassed',
      subject: 'web:8123',
      fix: expect.stringContaining('covey cluster firewall'),
    },
  ]);
});

function requestProtection(protect: string[], protectFrom: string[], { fields = {}, isTenant = false } = {}) {
  const kv = fakeKv();
  kv.write('covey/config', JSON.stringify({ 'addresses.office': { value: '192.0.2.0/24' } }));
  const caller = { isTenant, signal: new AbortController().signal };
  return protectionWithRequested(kv, { app: 'shop', protect, protectFrom }, recordWith(fields), caller);
}

test('`covey up` admits only the addresses to a new site and a port, and retains the password of another site', async () => {
  const withPassword = { site: 'a.com', id: 'a', password_hash: 'hash' };
  const options = { fields: { protection: [withPassword] } };
  expect(await requestProtection(['a.com', 'b.com', '5432'], ['office'], options)).toMatchObject({
    protection: [
      { ...withPassword, from: ['office'] },
      { site: 'b.com', password_hash: '!', from: ['office'] },
    ],
    portProtection: [{ port: 5432, from: ['office'] }],
  });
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
