import { on, once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { createServiceRegistry, parseServiceJson } from '../../../src/consul/registration.ts';
import { registerStep } from '../../../src/engine/actions/routes.ts';
import type { Action } from '../../../src/engine/plan.ts';
import { checkProofFor } from '../../../src/lib/check-proof.ts';
import { startConsul, type TestConsul, until } from '../../support/consul.ts';
import type { StepFakes } from '../../support/steps.ts';
import { aWarning } from '../../support/warnings.ts';

type Register = Extract<Action, { kind: 'register' }>;
const APP = 'foo_master.12345';
const noChecks = { urls: null, definition: '' };

let consul: TestConsul;
let site: Server;
let url: string;
let deps: StepFakes;
beforeAll(async () => {
  consul = await startConsul();
  site = createServer((_, response) => response.end('ok')).listen(0, '127.0.0.1');
  await once(site, 'listening');
  url = `http://127.0.0.1:${(site.address() as AddressInfo).port}/`;
  deps = {
    registration: createServiceRegistry(consul.client),
    internalCertificates: true,
  } as StepFakes;
}, 120_000);
afterAll(async () => {
  site?.close();
  await consul?.stop();
});
beforeEach(async () => {
  for (const { id } of await createServiceRegistry(consul.client).registered())
    await createServiceRegistry(consul.client).deregister(id);
});

interface Check {
  CheckID: string;
  Name: string;
  ServiceID: string;
  Status: string;
}
const checks = async (): Promise<Check[]> => {
  const { body } = await consul.client.call((o) => consul.client.raw.agent.check.list(o as never));
  return Object.values(body as Record<string, Check>).toSorted((a, b) => (a.CheckID < b.CheckID ? -1 : 1));
};
const services = async () =>
  (await createServiceRegistry(consul.client).registered()).map(({ id, name }) => `${id} ${name}`).toSorted();

type CheckSpec = Pick<Register, 'urls' | 'definition'>;
const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: APP, fence: 1, operation: 'o' },
};
const action = (spec: CheckSpec, before: CheckSpec, name = APP): Register => ({
  kind: 'register',
  name,
  ...spec,
  before: before.urls,
  definitionBefore: before.definition,
});
const run = (spec: CheckSpec, before: CheckSpec = noChecks, name = APP) =>
  registerStep.run(deps, action(spec, before, name), options);
const undo = (spec: CheckSpec, before: CheckSpec) =>
  registerStep.undo?.(deps, action(spec, before), undefined, options);

const sites = { urls: ['http://a.invalid', 'https://b.invalid/ping'], definition: '' };
const withServiceJson = (more: object = {}) => ({
  urls: ['http://a.invalid'],
  definition: JSON.stringify({
    service: { name: 'shop', tags: ['x'], checks: [{ id: 'up', http: url, interval: '1s' }], ...more },
  }),
});

it('registers the app as a service with one check for each URL', async () => {
  await run(sites);
  expect(await services()).toEqual([`${APP} ${APP}`]);
  expect(await checks()).toMatchObject([
    { CheckID: `${APP}:1`, Name: 'HTTP http://a.invalid', ServiceID: APP },
    { CheckID: `${APP}:2`, Name: 'HTTP https://b.invalid/ping', ServiceID: APP },
  ]);
});

it('a service.json replaces the URL checks, and Consul runs its checks', async () => {
  await run(sites);
  await run(withServiceJson(), sites);
  expect(await services()).toEqual([`${APP} shop`]);
  await until(async () => (await checks()).every(({ Status }) => Status === 'passing'));
  expect(await checks()).toMatchObject([{ CheckID: `${APP}:up`, ServiceID: APP }]);
  await run(sites, withServiceJson());
  expect((await checks()).map(({ Name }) => Name)).toEqual([
    'HTTP http://a.invalid',
    'HTTP https://b.invalid/ping',
  ]);
  expect(await services()).toEqual([`${APP} ${APP}`]);
});

it('undo restores the previous registration, and is idempotent', async () => {
  await run(withServiceJson());
  await run(sites, withServiceJson());
  await undo(sites, withServiceJson());
  await undo(sites, withServiceJson());
  expect(await services()).toEqual([`${APP} shop`]);
  expect((await checks()).map(({ CheckID }) => CheckID)).toEqual([`${APP}:up`]);
});

it.each(['run', 'undo'] as const)(
  'removes the service and its checks if the target state of the %s has none',
  async (method) => {
    await run(withServiceJson());
    if (method === 'run') await run(noChecks, withServiceJson());
    else await undo(withServiceJson(), noChecks);
    expect([await services(), await checks()]).toEqual([[], []]);
  },
);

it('registers the same service.json separately for two apps', async () => {
  await run(withServiceJson());
  await run(withServiceJson(), noChecks, 'foo_prod.12345');
  expect(await services()).toEqual([`${APP} shop`, 'foo_prod.12345 shop']);
  expect((await checks()).map(({ CheckID }) => CheckID)).toEqual([`${APP}:up`, 'foo_prod.12345:up']);
  await run(noChecks, withServiceJson(), 'foo_prod.12345');
  expect((await checks()).map(({ CheckID }) => CheckID)).toEqual([`${APP}:up`]);
});

it('replaces a service that the original tool registered under the ID from service.json', async () => {
  const original = JSON.parse(withServiceJson({ id: 'shop-1' }).definition).service;
  await consul.client.putJson('/agent/service/register', { id: 'shop-1', name: original.name }, {});
  await consul.client.putJson('/agent/service/register', { id: 'stranger', name: 'shop' }, {});
  await run(withServiceJson({ id: 'shop-1' }));
  expect(await services()).toEqual([`${APP} shop`, 'stranger shop']);
});

it.each([
  ['are invalid', { http: 'http://a', alias_service: 'x', interval: '1s' }, 'Invalid check'],
  ['are scripts, which it does not allow', { args: ['true'], interval: '1s' }, 'Scripts are disabled'],
])('falls back to URL checks and warns if the agent rejects checks that %s', async (_, check, reason) => {
  const rejected = withServiceJson({ checks: [check] });
  const result = await run(rejected);
  expect(registerStep.warnings?.(result, 'n1')).toEqual([
    aWarning('service-json-rejected', { message: expect.stringMatching(reason) }),
  ]);
  expect((await checks()).map(({ Name }) => Name)).toEqual(['HTTP http://a.invalid']);
  await run(sites, rejected);
  await undo(sites, rejected);
  expect((await checks()).map(({ Name }) => Name)).toEqual(['HTTP http://a.invalid']);
});

it('returns no warning if the agent accepts the definition', async () => {
  expect(registerStep.warnings?.(await run(withServiceJson()), 'n1')).toEqual([]);
});

it("the agent sends a check's proof with its own headers, and a service without proofs is outdated", async () => {
  const checks = [{ http: `${url}proven`, interval: '1s', header: { 'X-Own': ['a'] } }];
  const definition = parseServiceJson(JSON.stringify({ name: 'shop', checks }));
  const registry = createServiceRegistry(consul.client, () => 'key');
  await createServiceRegistry(consul.client).register(parseServiceJson('{"name": "shop"}'), APP);
  expect(await registry.registered()).toMatchObject([{ isCurrent: false }]);
  const requests = on(site, 'request', { signal: AbortSignal.timeout(20_000) });
  await registry.register(definition, APP);
  for await (const [{ url: path, headers }] of requests) {
    if (path !== '/proven') continue;
    expect(headers).toMatchObject({ 'x-own': 'a', 'covey-check': checkProofFor('key', '127.0.0.1/proven') });
    break;
  }
  expect(await registry.registered()).toMatchObject([{ isCurrent: true }]);
});
