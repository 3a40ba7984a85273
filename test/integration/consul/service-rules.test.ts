import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  createServiceRegistry,
  parseServiceJson,
  scopeServiceToApp,
} from '../../../src/consul/registration.ts';
import { assertServiceJson } from '../../../src/consul/service-rules.ts';
import { asCoveyError } from '../../../src/lib/errors.ts';
import { startConsul, type TestConsul } from '../../support/consul.ts';

let consul: TestConsul;
beforeAll(async () => {
  consul = await startConsul();
}, 120_000);
afterAll(() => consul?.stop());

const http = { http: 'http://127.0.0.1:1/', interval: '1h' };

/** Parts of definitions that all agent versions either accept or reject. */
const definitions: Record<string, object> = {
  'a port in quotes': { port: '80' },
  'a fractional port': { port: 80.5 },
  'port 0': { port: 0 },
  'a port': { port: 80 },
  'tags as a string': { tags: 'www' },
  'a number as a tag': { tags: [1] },
  'no tags': { tags: null },
  'an unknown field': { prot: 80 },
  'other spellings': {
    Tagged_Addresses: { lan: { Address: '10.0.0.1', port: 80 } },
    EnableTagOverride: true,
  },
  'an address without its port': { tagged_addresses: { lan: '10.0.0.1' } },
  'a wildcard address': { address: '0.0.0.0' },
  'a number in the metadata': { meta: { rank: 1 } },
  'a space in a metadata key': { meta: { 'a b': '1' } },
  weights: { weights: { Passing: 10, warning: 1 } },
  'weights below 0': { weights: { passing: -1, warning: 1 } },
  'weights that are too large': { weights: { passing: 70_000, warning: 1 } },
  'an unknown weight': { weights: { critical: 1 } },
  'no check': { check: null, checks: null },
  'an empty check': { check: {} },
  'an empty check in a list': { checks: [{}] },
  'a check with only a name': { check: { name: 'x' } },
  'a check with only an interval': { check: { interval: '1m' } },
  'http without an interval': { check: { http: http.http } },
  'http with an interval': { check: http },
  'http with an interval of 0': { check: { ...http, interval: '0s' } },
  'http with a negative interval': { check: { ...http, interval: '-5s' } },
  'http with a fractional interval': { check: { ...http, interval: '.5m' } },
  'http with an interval in nanoseconds': { check: { ...http, interval: 60_000_000_000 } },
  'http with an invalid interval': { check: { ...http, interval: 'daily' } },
  'http with ttl': { check: { ...http, ttl: '1m' } },
  'http with ttl instead of an interval': { check: { http: http.http, ttl: '1m' } },
  'http and tcp': { check: { ...http, tcp: '127.0.0.1:1' } },
  'http as a number': { check: { ...http, http: 80 } },
  'http with headers': { check: { ...http, method: 'HEAD', header: { Host: ['a'] } } },
  'http with a header as a string': { check: { ...http, header: { Host: 'a' } } },
  'http with a flag as a string': { check: { ...http, tls_skip_verify: 'yes' } },
  'http with a valid initial status': { check: { ...http, status: 'passing' } },
  'http with an invalid initial status': { check: { ...http, status: 'good' } },
  'http with a negative output limit': { check: { ...http, output_max_size: -1 } },
  ttl: { check: { id: 'mine', ttl: '1m', notes: 'a' } },
  'a ttl of 0': { check: { ttl: '0s' } },
  'an alias': { check: { alias_service: 'other' } },
  'an alias with ttl': { check: { alias_service: 'other', ttl: '1m' } },
  'an alias with http': { check: { ...http, alias_service: 'other' } },
  'a script as a string': { check: { args: 'true', interval: '1m' } },
  'a script in the syntax of Consul 0.9': { check: { script: 'true', interval: '1m' } },
  'a container without a script': { check: { docker_container_id: 'x', shell: 'sh', interval: '1m' } },
};

it.each(Object.entries(definitions))('covey and the agent agree on whether to accept %s', async (_, more) => {
  const text = JSON.stringify({ name: 'shop', ...more });
  const { register } = createServiceRegistry(consul.client);
  const agent = await register(scopeServiceToApp(parseServiceJson(text), 'shop_master.12345'), 'shop').then(
    () => 'taken',
    (thrown) => asCoveyError(thrown).code,
  );
  let ours = 'taken';
  try {
    assertServiceJson(text);
  } catch (thrown) {
    ours = asCoveyError(thrown).code;
  }
  expect(ours).toBe(agent);
});

it('a script check of an older release that the agent rejects is reported as invalid, not unavailable', async () => {
  const text = JSON.stringify({ name: 'shop', check: { args: ['true'], interval: '1m' } });
  assertServiceJson(text, { isOld: true });
  const registering = createServiceRegistry(consul.client).register(parseServiceJson(text), 'shop');
  await expect(registering).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringMatching('Scripts are disabled'),
  });
});
