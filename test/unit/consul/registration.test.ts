import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { createConsulClient } from '../../../src/consul/client.ts';
import { createServiceRegistry } from '../../../src/consul/registration.ts';
import { registerStep } from '../../../src/engine/actions/routes.ts';
import { checkProofFor } from '../../../src/lib/check-proof.ts';
import type { StepFakes } from '../../support/steps.ts';

/**
 * Returns the requests that a fake agent receives. A real agent does not report check intervals.
 */
async function recordRequests(internalCertificates: boolean, proofKey?: () => string): Promise<unknown[]> {
  const requests: unknown[] = [];
  const agent = createServer(async (request, response) => {
    requests.push([request.method, request.url, JSON.parse(await text(request))]);
    response.end('{}');
  }).listen(0, '127.0.0.1');
  await once(agent, 'listening');
  const client = createConsulClient({ host: '127.0.0.1', port: (agent.address() as AddressInfo).port });
  const deps = { registration: createServiceRegistry(client, proofKey), internalCertificates } as StepFakes;
  const action = {
    kind: 'register' as const,
    name: 'foo_master.12345',
    urls: ['http://a.example.com', 'https://a.example.com/ping'],
    definition: '',
    before: null,
    definitionBefore: '',
  };
  const mandate = { app: action.name, fence: 1, operation: 'o' };
  try {
    await registerStep.run(deps, action, {
      signal: AbortSignal.timeout(5_000),
      report: () => undefined,
      mandate,
    });
  } finally {
    agent.close();
  }
  return requests;
}

const check = (index: number, url: string, more: object = {}) => ({
  checkid: `foo_master.12345:${index}`,
  name: `HTTP ${url}`,
  http: url,
  interval: '60s',
  timeout: '10s',
  ...more,
});

it.each<[string, boolean, object]>([
  ['with certificate verification for a public CA', false, {}],
  ['without certificate verification for an internal CA', true, { tlsskipverify: true }],
])(
  'an app is registered under its name, and each URL is checked every 60 s %s',
  async (_, internal, more) => {
    expect(await recordRequests(internal)).toEqual([
      [
        'PUT',
        '/v1/agent/service/register?replace-existing-checks=true',
        {
          id: 'foo_master.12345',
          name: 'foo_master.12345',
          checks: [check(1, 'http://a.example.com', more), check(2, 'https://a.example.com/ping', more)],
          meta: { covey_app: 'foo_master.12345' },
        },
      ],
    ]);
  },
);

it('each HTTP check carries the proof for its own address', async () => {
  const checks = ['a.example.com/', 'a.example.com/ping'].map((address) => ({
    header: { 'Covey-Check': [checkProofFor('key', address)] },
  }));
  expect(await recordRequests(false, () => 'key')).toMatchObject([['PUT', expect.any(String), { checks }]]);
});
