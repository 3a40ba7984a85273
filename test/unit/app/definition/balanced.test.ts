import { describe, expect, it } from 'vitest';
import {
  additionalNodes,
  balancedServicesOn,
  isFullyBalanced,
  releaseNeedsOf,
  resolveBalancedNodes,
} from '../../../../src/app/definition/balanced.ts';
import { describeRelease, tryDescribeRelease } from '../../../../src/app/definition/describe.ts';
import { schedulesOf } from '../../../../src/app/definition/schedules.ts';
import { parseRecord } from '../../../../src/app/record.ts';

const site = (host: string, port = 80) => `http://${host} {\n\treverse_proxy $CONTAINER:${port}\n}`;
const web = (nodes: string, more: object = {}) => ({
  labels: { 'covey.nodes': nodes },
  networks: { cluster_default: null },
  environment: { CADDYFILE: site('Shop.example.com') },
  ...more,
});
const member = (more: object = {}) => ({
  labels: { 'covey.nodes': 'all' },
  network_mode: 'host',
  environment: {
    HAPROXY: `db:
      frontend: { mode: tcp, bind: ["*:5432"] }
      backends: [{ name: db, port: 5433, peer_port: 5433, server_option: check port 8008 }]`,
  },
  volumes: [{ source: 'data' }],
  ...more,
});
const source = (services: object) => ({
  config: {
    services,
    networks: { cluster_default: { name: 'cluster_default' } },
    volumes: { data: { driver: 'ours' }, cache: {} },
  },
  project: 'shop',
  commit: 'c',
  driver: 'ours',
  hasUpdateScript: false,
});

describe('covey.nodes', () => {
  it.each<[string, 'all' | string[]]>([
    ['all', 'all'],
    [' all ', 'all'],
    ['node1', ['node1']],
    ['node1, node3,node1', ['node1', 'node3']],
  ])('parses the value "%s"', (label, nodes) => {
    const { balanced } = describeRelease(source({ web: web(label), db: {} }));
    expect(balanced).toEqual({ nodes, services: ['web'], hosts: ['shop.example.com'] });
  });

  it('leaves `balanced` out of the release if no service has the label', () => {
    expect(describeRelease(source({ web: web('all', { labels: {} }) }))).not.toHaveProperty('balanced');
  });

  it('accepts services with local volumes, and services that depend on each other', () => {
    const api = web('all', {
      environment: { CADDYFILE: site('api.example.com') },
      depends_on: { web: {} },
      volumes: [{ source: 'cache' }, { source: '/etc/hosts' }],
    });
    expect(describeRelease(source({ web: web('all'), api })).balanced).toEqual({
      nodes: 'all',
      services: ['web', 'api'],
      hosts: ['shop.example.com', 'api.example.com'],
      volumes: ['shop_cache'],
    });
  });

  it('records quorum services, and rejects an invalid `covey.quorum` label', () => {
    const labels = { 'covey.nodes': 'all', 'covey.quorum': 'on' };
    const input = source({ db: member({ labels, volumes: [] }) });
    expect(describeRelease(input).balanced).toMatchObject({ services: ['db'], quorum: ['db'] });
    const invalid = source({
      db: member({ labels: { ...labels, 'covey.quorum': 'three' }, volumes: [] }),
      web: { labels: { 'covey.quorum': 'on' } },
    });
    expect(tryDescribeRelease(invalid).problems).toEqual([
      'service db: `covey.quorum` must be "on" or "off", not "three"',
      'service web: `covey.quorum` requires `covey.nodes`, which lists the nodes of the members',
    ]);
  });

  it('requires at least three nodes for a quorum service', () => {
    const members = ['n1', 'n2', 'n3'].map((name) => ({ name, state: 'alive' }));
    const spec = { services: ['db'], hosts: [], quorum: ['db'] };
    expect(resolveBalancedNodes({ ...spec, nodes: 'all' }, 'n2', members)?.nodes).toEqual(['n2', 'n1', 'n3']);
    expect(() => resolveBalancedNodes({ ...spec, nodes: ['n1', 'n2'] }, 'n1', members)).toThrow(
      /`covey.quorum` of db requires at least 3 nodes, but the app would run only on n1 and n2/,
    );
  });

  it('accepts a service with a port instead of a site, and with a per-node volume', () => {
    const input = source({ db: member() });
    Object.assign(input.config.volumes.data, { labels: { 'covey.replicate': 'off' } });
    const { balanced, volumes, warnings } = describeRelease(input);
    expect(balanced).toEqual({
      nodes: 'all',
      services: ['db'],
      hosts: [],
      volumes: ['shop_data'],
      ports: ['db'],
    });
    expect(volumes.find(({ short }) => short === 'data')).toMatchObject({ replicated: false });
    expect(schedulesOf(volumes)).toEqual([{ volume: 'shop_data', replicate: 'off' }]);
    expect(warnings).toEqual([expect.stringContaining('shop_cache is not replicated')]);
  });

  it('accepts a service that has neither a site nor a port', () => {
    const { balanced } = describeRelease(source({ agent: web('all', { environment: {} }) }));
    expect(balanced).toEqual({ nodes: 'all', services: ['agent'], hosts: [] });
  });

  it.each<[string, object, string]>([
    [
      'an empty label',
      { web: web('') },
      '`covey.nodes` must be "all" or a comma-separated list of nodes, not ""',
    ],
    [
      'words without commas',
      { web: web('all nodes') },
      'must be "all" or a comma-separated list of nodes, not "all nodes"',
    ],
    [
      'a replicated volume',
      { web: web('all', { volumes: [{ source: 'data' }] }) },
      'service web: `covey.nodes` cannot be used with the replicated volume data, because only one node can write to it',
    ],
    [
      'a `peer_port` that is not published',
      { db: member({ network_mode: undefined, ports: [{ published: '5432' }], volumes: [] }) },
      '`covey.nodes` without a site requires `peer_port` 5433 from HAPROXY to be open on each node: publish it under `ports`, or set `network_mode: host`',
    ],
    [
      'a site that does not proxy to the service',
      { web: web('all', { environment: { CADDYFILE: 'http://a.example.com {\n\trespond hi\n}' } }) },
      'requires a site that sends requests to the container of this service over plain HTTP',
    ],
    [
      'a site that connects to the container over TLS',
      { web: web('all', { environment: { CADDYFILE: site('a.example.com').replace('$', 'https://$') } }) },
      'requires a site that sends requests to the container of this service over plain HTTP',
    ],
    [
      'a dependency that runs only on the master',
      { web: web('all', { depends_on: { db: {} } }), db: {} },
      '`covey.nodes` cannot be used with `depends_on` db, because db runs only on the master',
    ],
    [
      'a host that a master-only service also serves',
      {
        web: web('all'),
        old: web('', {
          labels: {},
          environment: { CADDYFILE: 'https://shop.example.com {\n\treverse_proxy $CONTAINER:80\n}' },
        }),
      },
      '`covey.nodes` cannot be used with the site shop.example.com, because a service that runs only on the master also serves it',
    ],
    [
      'different values in two services',
      { web: web('all'), api: web('node1', { environment: { CADDYFILE: site('api.example.com') } }) },
      '`covey.nodes` of api differs from that of web: use the same value in all services that have the label',
    ],
  ])('is rejected with %s', (_what, services, problem) => {
    const { release, problems } = tryDescribeRelease(source(services));
    expect(release).toBeUndefined();
    expect(problems).toEqual([expect.stringContaining(problem)]);
  });
});

describe('the nodes of a multi-node app', () => {
  const members = [
    { name: 'node2', state: 'alive' },
    { name: 'node1', state: 'failed' },
    { name: 'node3', state: 'alive' },
    { name: 'node4', state: 'left' },
  ];
  const spec = (nodes: 'all' | string[]) => ({ nodes, services: ['web'], hosts: ['a.example.com'] });

  it.each<['all' | string[], string[]]>([
    ['all', ['node3', 'node1', 'node2']],
    [['node1'], ['node3', 'node1']],
    [['node3'], ['node3']],
  ])('resolve from %s to a list that starts with the master', (nodes, expected) => {
    expect(resolveBalancedNodes(spec(nodes), 'node3', members)?.nodes).toEqual(expected);
  });

  it('are null if the release requests none', () => {
    expect(resolveBalancedNodes(undefined, 'node3', members)).toBeNull();
  });

  it('must be members of the cluster', () => {
    expect(() => resolveBalancedNodes(spec(['node1', 'node4', 'x']), 'node3', members)).toThrow(
      'The label `covey.nodes` lists nodes that are not in the cluster: node4, x.',
    );
  });

  it('and their services are read from the record', () => {
    const record = parseRecord(
      'shop',
      JSON.stringify({
        repo_url: 'u',
        branch: 'b',
        master: 'n1',
        domains: ['A.example.com:8443'],
        balanced: { nodes: ['n1', 'n2'], services: ['web'], hosts: ['a.example.com'], later: 1 },
      }),
    );
    expect(additionalNodes(record)).toEqual(['n2']);
    expect(balancedServicesOn('n2', record)).toEqual(['web']);
    expect(balancedServicesOn('n1', record)).toEqual([]);
    expect(balancedServicesOn('n3', record)).toEqual([]);
    expect(isFullyBalanced(record)).toBe(true);
    expect(isFullyBalanced({ ...record, domains: ['b.example.com'] })).toBe(false);
    expect(isFullyBalanced({ ...record, balanced: null })).toBe(false);
    expect(additionalNodes({ ...record, balanced: undefined })).toEqual([]);
  });
});

const record = { master: 'n1', slave: 'n2', commit: 'c', balanced: null };
const balanced = { nodes: ['n1', 'n2', 'n3'], services: ['web'], hosts: [] };

it.each<[string, string, object, ReturnType<typeof releaseNeedsOf>]>([
  ['all images on the replica', 'n2', {}, { images: 'all', runs: [] }],
  ['the multi-node services on an additional node', 'n3', { balanced }, { images: ['web'], runs: ['web'] }],
  [
    'all images and the multi-node services on a replica that is also an additional node',
    'n2',
    { balanced },
    { images: 'all', runs: ['web'] },
  ],
  ['nothing on the master', 'n1', { balanced }, undefined],
  ['nothing on the master, even if it is also named as the replica', 'n1', { slave: 'n1' }, undefined],
  ['nothing on an unrelated node', 'n3', {}, undefined],
  ['nothing on other nodes if there is no replica', 'n2', { slave: null }, undefined],
  ['nothing if the original handler deployed the app', 'n2', { commit: undefined }, undefined],
  ['nothing if the commit is empty', 'n2', { commit: '', balanced }, undefined],
])('a record requires %s', (_what, node, more, expected) => {
  expect(releaseNeedsOf(node, { ...record, ...more })).toEqual(expected);
});
