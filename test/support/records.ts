import { type ClusterView, viewOf } from '../../src/cluster/view.ts';

/** The parsed JSON value of a record in Consul. */
export type RawRecord = Record<string, unknown>;

export const host = (name: string) => `${name}.example.com`;

/** Returns the fields that the records of all apps on node `n1` share. */
export const recordOnFirstNode = (name: string) => ({
  repo_url: `https://git.example.com/${name}`,
  branch: 'master',
  master: 'n1',
  ip: '192.0.2.7',
  domains: [host(name)],
  urls: `http://${host(name)},https://${host(name)}`,
});

/** Returns an HAProxy rule on port 80 that routes a dedicated host name to a container. */
const hostRule = (name: string, ct: string, overrides: object = {}) => ({
  'http-in': {
    backends: [
      {
        name: `rule-${name}`,
        port: 80,
        ct,
        use_backend_option: `if { hdr(host) -i x.${host(name)} }`,
        ...overrides,
      },
    ],
  },
});

const record = (
  name: string,
  index: number,
  caddyfile: string,
  haproxy: object,
  overrides: object = {},
): RawRecord => ({
  ...recordOnFirstNode(name),
  caddyfile,
  haproxy: {
    ...hostRule(name, `${name}-web-1`, { peer_port: 80 }),
    [`port-${name}`]: {
      frontend: { mode: 'tcp', bind: [`*:${2220 + index}`], options: ['timeout client 1h'] },
      backends: [
        {
          name: `git-${name}`,
          port: 22,
          peer_port: 2220 + index,
          ct: `${name}-git-1`,
          options: ['balance leastconn'],
          server_option: 'check inter 60s',
        },
      ],
    },
    ...haproxy,
  },
  ...overrides,
});

export const sites = (name: string) => `http://${host(name)}, https://${host(name)}`;

/**
 * Valid apps of different kinds, any of which a test may corrupt. Their sites respond with the
 * app's name or proxy to a backend.
 */
export const apps: ReadonlyMap<string, RawRecord> = new Map([
  ['alpha_master.11111', record('alpha', 1, `${sites('alpha')} {\n\trespond "alpha"\n}`, {})],
  [
    'beta_master.22222',
    record(
      'beta',
      2,
      `(common) {\n\theader X-App "{args[0]}"\n\tencode gzip\n}\n${sites('beta')} {\n\timport common beta\n\trespond "beta"\n}`,
      {},
    ),
  ],
  [
    'gamma_master.33333',
    record(
      'gamma',
      3,
      `${sites('gamma')} {\n\tgzip\n\tredir /old http://${host('gamma')}/\n\tproxy /api 127.0.0.1:9 {\n\t\ttransparent\n\t}\n}`,
      {
        'https-in': {
          backends: [
            {
              name: 'tls-gamma',
              port: 443,
              peer_port: 443,
              ct: 'gamma-web-1',
              use_backend_option: 'if { req_ssl_sni -i x }',
            },
          ],
        },
      },
    ),
  ],
  [
    'delta_master.44444',
    record(
      'delta',
      4,
      `${sites('delta')} {\n\thandle /a {\n\t\trespond "delta a"\n\t}\n\trespond "delta"\n}`,
      {},
      { master: 'n2', ip: '192.0.2.8' },
    ),
  ],
]);

const swarmKey = (name: string, port: number) => ({
  domains: [host(name)],
  haproxy: {
    ...hostRule(name, `${name}-web`),
    [name]: {
      frontend: { mode: 'tcp', bind: [`*:${port}`] },
      backends: [{ name, port: 22, ct: `${name}-git` }],
    },
  },
});

/**
 * Valid swarm keys that exist next to the apps. A mutated app may claim the names and ports of
 * `wanted`, but never those of `alone`.
 */
const swarm: ReadonlyMap<string, object> = new Map([
  ['alone', swarmKey('alone', 2398)],
  ['wanted', swarmKey('wanted', 2225)],
]);

/** Returns the view that a node has if Consul contains these records and the swarm keys. */
export function viewOfRecords(
  records: ReadonlyMap<string, RawRecord>,
  maintenance: readonly string[] = [],
): ClusterView {
  return viewOf({
    apps: [...records].map(([name, value], index) => ({
      key: `app/${name}`,
      value: JSON.stringify(value),
      modifyIndex: index + 1,
    })),
    maintenance: maintenance.map((name) => `maintenance/${name}`),
    swarm: [...swarm].map(([key, value], index) => ({
      key: `swarm/${key}`,
      value: JSON.stringify(value),
      modifyIndex: index + 1,
    })),
    members: [
      { name: 'n1', address: '192.0.2.7' },
      { name: 'n2', address: '192.0.2.8' },
    ],
  });
}
