import { afterAll, beforeAll, expect, it } from 'vitest';
import { createRegistration, fromServiceJson, ownedBy } from '../../../src/consul/registration.ts';
import { assertServiceJson } from '../../../src/consul/service-rules.ts';
import { asCoveyError } from '../../../src/lib/errors.ts';
import { startConsul, type TestConsul } from '../../support/consul.ts';

let consul: TestConsul;
beforeAll(async () => {
  consul = await startConsul();
}, 120_000);
afterAll(() => consul?.stop());

const http = { http: 'http://127.0.0.1:1/', interval: '1h' };

/** Parts of a definition that an agent of any version takes, or refuses. */
const definitions: Record<string, object> = {
  'a port in quotes': { port: '80' },
  'half a port': { port: 80.5 },
  'no port yet': { port: 0 },
  'a port': { port: 80 },
  'one tag alone': { tags: 'www' },
  'a number as a tag': { tags: [1] },
  'no tags': { tags: null },
  'what is no field': { prot: 80 },
  'other spellings': {
    Tagged_Addresses: { lan: { Address: '10.0.0.1', port: 80 } },
    EnableTagOverride: true,
  },
  'an address without its port': { tagged_addresses: { lan: '10.0.0.1' } },
  'an address of nobody': { address: '0.0.0.0' },
  'a number in the meta data': { meta: { rank: 1 } },
  'a blank in a key': { meta: { 'a b': '1' } },
  weights: { weights: { Passing: 10, warning: 1 } },
  'weights below 0': { weights: { passing: -1, warning: 1 } },
  'weights that are too large': { weights: { passing: 70_000, warning: 1 } },
  'other weights': { weights: { critical: 1 } },
  'no check': { check: null, checks: null },
  'an empty check': { check: {} },
  'an empty check in a list': { checks: [{}] },
  'a name alone': { check: { name: 'x' } },
  'an interval alone': { check: { interval: '1m' } },
  'http without an interval': { check: { http: http.http } },
  'http at an interval': { check: http },
  'http at no interval': { check: { ...http, interval: '0s' } },
  'http at less than that': { check: { ...http, interval: '-5s' } },
  'http at half a minute': { check: { ...http, interval: '.5m' } },
  'http in nanoseconds': { check: { ...http, interval: 60_000_000_000 } },
  'http now and then': { check: { ...http, interval: 'daily' } },
  'http with ttl': { check: { ...http, ttl: '1m' } },
  'http with ttl instead of an interval': { check: { http: http.http, ttl: '1m' } },
  'http and tcp': { check: { ...http, tcp: '127.0.0.1:1' } },
  'http as a number': { check: { ...http, http: 80 } },
  'http with headers': { check: { ...http, method: 'HEAD', header: { Host: ['a'] } } },
  'http with a header in one text': { check: { ...http, header: { Host: 'a' } } },
  'http with a flag in words': { check: { ...http, tls_skip_verify: 'yes' } },
  'http that begins well': { check: { ...http, status: 'passing' } },
  'http that begins good': { check: { ...http, status: 'good' } },
  'http without a limit': { check: { ...http, output_max_size: -1 } },
  ttl: { check: { id: 'mine', ttl: '1m', notes: 'a' } },
  'no ttl': { check: { ttl: '0s' } },
  'an alias': { check: { alias_service: 'other' } },
  'an alias with ttl': { check: { alias_service: 'other', ttl: '1m' } },
  'an alias with http': { check: { ...http, alias_service: 'other' } },
  'a script in one text': { check: { args: 'true', interval: '1m' } },
  'a script of Consul 0.9': { check: { script: 'true', interval: '1m' } },
  'a container without a script': { check: { docker_container_id: 'x', shell: 'sh', interval: '1m' } },
};

it.each(Object.entries(definitions))('covey says of %s what the agent says', async (_, more) => {
  const text = JSON.stringify({ name: 'shop', ...more });
  const { register } = createRegistration(consul.client);
  const agent = await register(ownedBy(fromServiceJson(text), 'shop_master.12345'), 'shop').then(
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

it('a script of an older release, which the agent may refuse, is told as refused and not as an agent that is away', async () => {
  const text = JSON.stringify({ name: 'shop', check: { args: ['true'], interval: '1m' } });
  assertServiceJson(text, { isOld: true });
  const registering = createRegistration(consul.client).register(fromServiceJson(text), 'shop');
  await expect(registering).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringMatching('Scripts are disabled'),
  });
});
