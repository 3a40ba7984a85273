import { expect, it } from 'vitest';
import { parseUpstreamRequests } from '../../../src/proxy/caddy/requests.ts';

it('returns the number of requests and streams per host', () => {
  const body = JSON.stringify([
    { address: 'foo-web-1.:80', num_requests: 2, fails: 0 },
    { address: 'Foo-web-1{http.vars.covey_stream}:80', num_requests: 3, fails: 0 },
    { address: 'bar:80', num_requests: 0, fails: 1 },
  ]);
  expect(parseUpstreamRequests({ status: 200, body })).toEqual([
    { host: 'foo-web-1', kind: 'streams', count: 2 },
    { host: 'foo-web-1', kind: 'both', count: 3 },
    { host: 'bar', kind: 'requests', count: 0 },
  ]);
});

it.each([
  ['all are also listed by host', 2, []],
  [
    'some are not listed by host, as with an older Caddy',
    5,
    [{ host: undefined, kind: 'requests', count: 3 }],
  ],
] as const)('counts each request of the shared proxies once if %s', (_, shared, unknown) => {
  const body = JSON.stringify([
    { address: '{http.vars.covey_upstream}', num_requests: shared, fails: 0 },
    { address: 'foo-web-1:80', num_requests: 1, fails: 0 },
    { address: 'foo-web-1.:80', num_requests: 1, fails: 0 },
  ]);
  expect(parseUpstreamRequests({ status: 200, body })).toEqual([
    { host: 'foo-web-1', kind: 'requests', count: 1 },
    { host: 'foo-web-1', kind: 'streams', count: 1 },
    ...unknown,
  ]);
});

it.each(['', '{"error":"unknown"}', '[{"address":"a:1"}]'])('rejects the invalid response %s', (body) => {
  expect(() => parseUpstreamRequests({ status: 200, body })).toThrow(
    'Caddy did not return a valid list of in-flight requests.',
  );
});
