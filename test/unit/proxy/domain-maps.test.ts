import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createDomainMapRenderer } from '../../../src/proxy/domain-maps.ts';
import { nextHostOwners } from '../../../src/proxy/shared-hosts.ts';
import { type HaproxyConfigPart, haproxyPartName, splitHaproxyParts } from '../../../src/proxy/swarm.ts';
import { renderDomainMap } from '../../../src/render/haproxy/domains.ts';

const anyNode = fc.constantFrom('node1', 'node2', 'node3');
const anyDomains = fc.uniqueArray(fc.constantFrom('a.test', 'b.test', 'c.test', 'd.test', '*.a.test'), {
  maxLength: 3,
});

const anyApp = fc
  .record({
    name: fc.constantFrom('one', 'two', 'three', 'four'),
    master: anyNode,
    domains: anyDomains,
    maintenance: fc.boolean(),
    leadsTo: fc.option(anyNode, { nil: undefined, freq: 2 }),
    sendsTo: fc.option(anyNode, { nil: undefined, freq: 2 }),
    nodes: fc.uniqueArray(anyNode),
    rank: fc.option(fc.nat(2), { freq: 2 }),
  })
  .map(({ nodes, rank, leadsTo, ...app }): HaproxyConfigPart => {
    const hosts = app.domains.slice(0, 2);
    return {
      ...app,
      ip: '127.0.0.1',
      ...(leadsTo && { leadsTo }),
      ...(nodes.length > 1 && { balance: { nodes, hosts, tlsHosts: [], checks: 1 } }),
      ...(rank !== null && { sharedHosts: hosts.map((host) => ({ host, rank, isTls: true })) }),
    };
  });

const anySwarmKey = fc.record({ key: fc.constantFrom('x', 'y'), domains: anyDomains });

it('the domain map after each change equals the one that is rendered from all parts', async () => {
  const anyChange = fc.tuple(fc.oneof(anyApp, anyApp, anySwarmKey), fc.nat(4));
  await fc.assert(
    fc.property(fc.array(anyChange, { maxLength: 25, size: 'max' }), (changes) => {
      const render = createDomainMapRenderer();
      let live = { haproxy: new Map<string, HaproxyConfigPart>(), hosts: new Map<string, string>() };
      for (const [part, kind] of changes) {
        const parts = new Map(live.haproxy).set(haproxyPartName(part), part);
        if (kind === 0) parts.delete(haproxyPartName(part));
        const held = nextHostOwners(live.hosts, live.haproxy, parts);
        const expected = renderDomainMap({ ...splitHaproxyParts(parts), held });
        const { entries, owners } = render(parts, live);
        expect([...entries]).toEqual(expected.entries);
        expect(owners).toEqual(expected.owners);
        live = { haproxy: parts, hosts: new Map(owners) };
      }
    }),
    { numRuns: 300 },
  );
});
