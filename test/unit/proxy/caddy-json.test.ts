import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { CaddyConfig } from '../../../src/proxy/caddy/config-schema.ts';
import { serializeCaddyConfig } from '../../../src/proxy/caddy/json.ts';
import { extractSharedRoutes } from '../../../src/proxy/caddy/shared.ts';

/** Generates proxies that sites can share. */
const proxy = fc.record({
  handler: fc.constant('reverse_proxy'),
  upstreams: fc.constantFrom('a:80', 'b:80').map((dial) => [{ dial }]),
  flush_interval: fc.constantFrom(1, 2),
});
const site = fc.array(proxy).map((handle) => ({ handle: [{ handler: 'subroute', routes: [{ handle }] }] }));

const json = fc.jsonValue({ maxDepth: 2 });
/** Generates objects with arbitrary extra keys, including undefined values that JSON omits. */
const object = <T extends object>(required: fc.Arbitrary<T>) =>
  fc
    .tuple(fc.dictionary(fc.string(), fc.option(json, { nil: undefined })), required)
    .map(([others, own]): T => ({ ...others, ...own }));
const server = object(
  fc.record({
    listen: fc.array(fc.string()),
    routes: fc.array(fc.oneof(site, fc.dictionary(fc.string(), json))),
  }),
);
const http = object(fc.record({ servers: fc.dictionary(fc.string(), server) }));
const config = object(
  fc.record({ apps: object(fc.record({ http }, { requiredKeys: [] })) }, { requiredKeys: [] }),
);

/** The reference implementation, which builds the shared configuration without a cache. */
function withShared(input: CaddyConfig): CaddyConfig {
  const all = input.apps?.http;
  if (all === undefined) return input;
  const servers = Object.entries(all.servers).map(([name, server]) => {
    const extracted = server.routes.map(extractSharedRoutes);
    const named = Object.assign({ ...server.named_routes }, ...extracted.map((each) => each.named));
    return [name, { ...server, routes: extracted.map(({ route }) => route), named_routes: named }];
  });
  return { ...input, apps: { ...input.apps, http: { ...all, servers: Object.fromEntries(servers) } } };
}

it('produces exactly the output of JSON.stringify, including for cached routes', async () => {
  await fc.assert(
    fc.property(config, (input) => {
      expect(serializeCaddyConfig(input)).toBe(JSON.stringify(withShared(input)));
      const next = { more: [], ...input };
      expect(serializeCaddyConfig(next)).toBe(JSON.stringify(withShared(next)));
    }),
  );
});
