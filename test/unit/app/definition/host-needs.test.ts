import { expect, it } from 'vitest';
import { parseProjectModel } from '../../../../src/app/compose/model.ts';
import {
  hostNeedsForServices,
  hostNeedsOf,
  portProblems,
} from '../../../../src/app/definition/host-needs.ts';

/** Returns the host needs of services in the format of the compose model. */
const needs = (services: object, more: object = {}) =>
  hostNeedsOf(parseProjectModel({ services, ...more }), 'shop', 'cluster_default');
const published = (port: unknown, more: object = {}) => ({
  ports: [{ mode: 'ingress', target: 80, published: port, protocol: 'tcp', ...more }],
});

it('lists the published ports that must be free on the node', () => {
  const { ports } = needs({
    web: published('8081'),
    local: published('8082', { host_ip: '127.0.0.1' }),
    dns: published('53', { protocol: 'udp' }),
    one: published('9000-9005'),
    any: published(undefined),
    zero: published('0'),
    none: { ...published('8083'), scale: 0 },
    host: { ...published('8084'), network_mode: 'host' },
    v6: published('8085', { host_ip: '[::1]' }),
  });
  const defaults = { protocol: 'tcp', address: '' };
  expect(ports).toEqual([
    { ...defaults, service: 'web', from: 8081, to: 8081 },
    { ...defaults, service: 'local', from: 8082, to: 8082, address: '127.0.0.1' },
    { ...defaults, service: 'dns', from: 53, to: 53, protocol: 'udp' },
    { ...defaults, service: 'one', from: 9000, to: 9005 },
    { ...defaults, service: 'v6', from: 8085, to: 8085, address: '::1' },
  ]);
});

it.each<[string, object, RegExp | undefined]>([
  [
    'rejects port 80, which HAProxy uses',
    { web: published('80') },
    /^service web: port 80 .* HAProxy.* CADDYFILE/,
  ],
  [
    'rejects an HAProxy port even on a single address',
    { web: published('1443', { host_ip: '127.0.0.1' }) },
    /port 1443 .* HAProxy/,
  ],
  ['allows UDP port 443', { web: published('443', { protocol: 'udp' }) }, undefined],
  [
    'rejects the same port in two services',
    { a: published('81'), b: published('81') },
    /^service b: port 81 is also published by service a/,
  ],
  [
    'allows the same port on two addresses',
    { a: published('81', { host_ip: '127.0.0.1' }), b: published('81', { host_ip: '127.0.0.2' }) },
    undefined,
  ],
  [
    'allows the same port on the IPv4 and IPv6 wildcard addresses',
    { a: { ports: ['0.0.0.0', '::'].flatMap((address) => published('81', { host_ip: address }).ports) } },
    undefined,
  ],
  [
    'rejects the same port on the IPv6 wildcard and on an IPv6 address',
    { a: published('81', { host_ip: '::' }), b: published('81', { host_ip: '::1' }) },
    /also published by service a/,
  ],
  [
    'rejects one port for two containers of a service',
    { a: { ...published('81'), scale: 2 } },
    /only one container of the service/,
  ],
  ['allows a range of two ports for two containers', { a: { ...published('81-82'), scale: 2 } }, undefined],
])('portProblems %s', (_, services, problem) => {
  expect(portProblems(needs(services).ports)).toEqual(problem ? [expect.stringMatching(problem)] : []);
});

it('lists the networks that Docker must create, and the external resources that must exist', () => {
  const networks = {
    cluster_default: { name: 'cluster_default', external: true },
    default: { name: 'shop_default', ipam: {} },
    fixed: { name: 'shop_fixed', ipam: { config: [{ subnet: '10.9.0.0/24' }] }, enable_ipv6: true },
    office: { name: 'office', external: true },
    far: { name: 'shop_far', driver: 'overlay' },
    unused: { name: 'shop_unused' },
  };
  const { unused: _, ...used } = networks;
  const volumes = { photos: { name: 'photos', external: true }, data: { name: 'shop_data' } };
  const secrets = { db: { name: 'db-password', external: true }, own: { name: 'shop_own' } };
  const usedSecrets = [{ source: 'db' }, { source: 'own' }];
  const mounted = [{ type: 'volume', source: 'photos', target: '/photos' }];
  const services = ['web'];
  const found = needs(
    { web: { networks: used, volumes: mounted, secrets: usedSecrets }, cron: {} },
    { networks, volumes, secrets },
  );
  expect(found).toEqual({
    ports: [],
    networks: [
      { name: 'shop_default', services },
      { name: 'shop_fixed', services, subnets: [{ subnet: '10.9.0.0/24' }], ipv6: true },
    ],
    external: [
      { kind: 'network', name: 'office', services },
      { kind: 'volume', name: 'photos', services },
      { kind: 'secret', name: 'db-password', services },
    ],
  });
  // A node that runs only the other services needs none of these resources.
  expect(hostNeedsForServices(['web'], found)).toEqual(found);
  expect(hostNeedsForServices(['cron'], found)).toEqual({ ports: [], networks: [], external: [] });
});
