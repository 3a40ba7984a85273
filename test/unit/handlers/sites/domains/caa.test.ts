import { expect, test } from 'vitest';
import { checkCaa } from '../../../../../src/handlers/sites/domains/caa.ts';

/** Each record is `TAG VALUE`, with a leading `!` if it is critical. A query for `null` fails. */
type Zone = Record<string, string[] | null>;

function check(name: string, zone: Zone, ca?: string) {
  const caa = async (domain: string) =>
    zone[domain] === null
      ? undefined
      : (zone[domain] ?? []).map((record) => {
          const [tag = '', value = ''] = record.replace(/^!/, '').split(/ (.*)/);
          return { tag, value, isCritical: record.startsWith('!') };
        });
  return checkCaa({ caa }, name, { internalCa: false, acme: { ca } }, new AbortController().signal);
}

const ALLOWED = 'issue letsencrypt.org';

test.each<[string, Zone, string]>([
  ['a.b.x.test', {}, 'ok'],
  ['a.b.x.test', { 'x.test': ['issue ca.example'] }, 'failed'],
  ['a.b.x.test', { 'x.test': ['issue ca.example'], 'b.x.test': [ALLOWED] }, 'ok'],
  ['a.x.test', { 'x.test': ['issue ca.example'], 'a.x.test': ['iodef mailto:a@x.test'] }, 'ok'],
  ['x.test', { 'x.test': ['issue ;'] }, 'failed'],
  ['x.test', { 'x.test': ['issue ;', 'issue  LetsEncrypt.org '] }, 'ok'],
  ['x.test', { 'x.test': ['issuewild ;'] }, 'ok'],
  ['*.x.test', { 'x.test': [ALLOWED, 'issuewild ;'] }, 'failed'],
  ['*.x.test', { 'x.test': ['issue ;', 'issuewild letsencrypt.org'] }, 'ok'],
  ['*.x.test', { 'x.test': ['issue ca.example'] }, 'failed'],
  ['x.test', { 'x.test': [ALLOWED, '!future yes'] }, 'failed'],
  ['x.test', { 'x.test': [`!${ALLOWED}`, 'future yes'] }, 'ok'],
  ['x.test', { 'x.test': [`${ALLOWED}; validationmethods=dns-01`] }, 'failed'],
  ['*.x.test', { 'x.test': [`${ALLOWED}; validationmethods=dns-01`] }, 'ok'],
  ['x.test', { 'x.test': [`${ALLOWED}; accounturi=https://ca.test/1`] }, 'warning'],
  ['a.x.test', { 'x.test': null }, 'warning'],
  ['a.x.test', { 'x.test': null, 'a.x.test': [ALLOWED] }, 'ok'],
  ['x.test', { test: null }, 'ok'],
])('a certificate for %s with the CAA records %j is %s', async (name, zone, state) => {
  expect(await check(name, zone)).toMatchObject({ state });
});

test.each([
  ['https://acme-staging-v02.api.letsencrypt.org/directory', 'issue letsencrypt.org', 'ok'],
  ['https://acme.zerossl.com/v2/DV90', 'issue letsencrypt.org', 'failed'],
  ['https://ca.test/directory', 'issue letsencrypt.org', 'skipped'],
  ['https://ca.test/directory', 'issue ;', 'failed'],
])('with the CA %s, the record "%s" is %s', async (ca, record, state) => {
  expect(await check('x.test', { 'x.test': [record] }, ca)).toMatchObject({ state });
});

test('a host in a managed zone may be restricted to the DNS challenge', async () => {
  const caa = async () => [
    { tag: 'issue', value: 'letsencrypt.org; validationmethods=dns-01', isCritical: false },
  ];
  const settings = { internalCa: false, acme: {}, dnsZones: ['x.test'] };
  const stateOf = async (name: string) =>
    (await checkCaa({ caa }, name, settings, new AbortController().signal)).state;
  expect([await stateOf('a.x.test'), await stateOf('ax.test')]).toEqual(['ok', 'failed']);
});

test('the fix names the domain and the tag of the records that apply', async () => {
  const { fix } = await check('*.a.x.test', { 'x.test': ['issuewild ;'] });
  expect(fix).toBe('Add this record to x.test: `CAA 0 issuewild "letsencrypt.org"`.');
});
