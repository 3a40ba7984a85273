import { expect, it } from 'vitest';
import {
  attachedServicesOf,
  configurationChangesOf,
  findChangedNetwork,
  mountedPathsOf,
  proxyNetworkChangeOf,
} from '../../../../src/app/changes/model-changes.ts';

function release(id, web = {}, sections = {}) {
  const dir = `/deploy/shop-${id}`;
  const defaults = {
    image: 'web:1',
    build: { context: dir },
    environment: { TITLE: 'one' },
    networks: { default: null },
    volumes: [
      { type: 'bind', source: `${dir}/conf`, target: '/conf' },
      { type: 'volume', source: 'data', target: '/data' },
    ],
    secrets: [{ source: 'key' }],
    configs: [{ source: 'motd' }],
  };
  const model = {
    services: { web: { ...defaults, ...web } },
    networks: {
      default: { name: 'shop_default' },
      cluster_default: { name: 'cluster_default', external: true },
    },
    volumes: { data: { name: 'shop_data' } },
    secrets: { key: { file: `${dir}/key.txt` } },
    configs: { motd: { content: 'hello' } },
    ...sections,
  };
  return { dir, model };
}

const WITH_PROXIES = { networks: { default: null, cluster_default: null } };
const changesFor = (web, sections) =>
  configurationChangesOf('web', release('new', web, sections), release('old'));

it.each([
  ['another release directory', {}, {}],
  ['build arguments, whose effect shows in the image', { build: { args: { A: '1' } } }, {}],
  ['an extension key', { 'x-note': 'text' }, {}],
  ['the network of the proxies', WITH_PROXIES, {}],
  [
    "a volume's labels",
    {},
    { volumes: { data: { name: 'shop_data', labels: { 'covey.replicate': '5s' } } } },
  ],
])('%s does not change a service', (_title, web, sections) => {
  expect(changesFor(web, sections)).toEqual([]);
});

it.each([
  ['environment changed (A, B, C and 1 more)', { environment: { A: '', B: '', C: 'secret' } }, {}],
  ['configuration changed (command, image)', { image: 'web:2', command: ['run'] }, {}],
  ['configuration changed (configs)', {}, { configs: { motd: { content: 'bye' } } }],
  ['configuration changed (secrets)', {}, { secrets: { key: { file: '/deploy/shop-new/other.txt' } } }],
  ['configuration changed (volumes)', {}, { volumes: { data: { name: 'other' } } }],
  [
    'configuration changed (networks)',
    { networks: { default: null, cluster_default: { aliases: ['a'] } } },
    {},
  ],
  ['a mounted env file or secret changed', { 'x-covey-files': ['digest'] }, {}],
])('reports "%s"', (reason, web, sections) => {
  expect(changesFor(web, sections)).toEqual([reason]);
});

it('treats a variable with the path of the release as changed, because that directory is removed', () => {
  const withPath = (id) => release(id, { environment: { ROOT: `/deploy/shop-${id}` } });
  expect(configurationChangesOf('web', withPath('new'), withPath('old'))).toEqual([
    'environment changed (ROOT)',
  ]);
});

it('lists the mounted paths of the source, including secret files', () => {
  const bind = (source, more = {}) => ({ type: 'bind', source, ...more });
  const volumes = [
    bind('/deploy/shop-new', { read_only: true }),
    bind('/deploy/shop-new/conf/'),
    bind('/deploy/shop-newer/conf'),
    bind('/deploy/shop-new/.git/covey-volumes/db/app.sqlite'),
  ];
  expect(mountedPathsOf(release('new', { volumes }), 'web')).toEqual([
    { path: '.', writable: false },
    { path: 'conf', writable: true },
    { path: 'key.txt', writable: false },
  ]);
});

it('notices when a service gets or loses its connection to the proxies', () => {
  const [joined, plain] = [release('a', WITH_PROXIES), release('b')];
  expect(proxyNetworkChangeOf('web', joined, plain)).toBe('joins');
  expect(proxyNetworkChangeOf('web', plain, joined)).toBe('leaves');
  expect(proxyNetworkChangeOf('web', joined, joined)).toBeUndefined();
});

it('finds a network whose definition has changed, but not a new one', () => {
  const withNetworks = (networks) => release('new', {}, { networks });
  expect(findChangedNetwork(withNetworks({ default: { internal: true } }), release('old'))).toBe('default');
  expect(findChangedNetwork(withNetworks({ back: { internal: true } }), release('old'))).toBeUndefined();
});

it('finds the services to whose containers a service is attached', () => {
  const service = { network_mode: 'service:vpn', pid: 'host', volumes_from: ['files:ro', 'container:other'] };
  expect(attachedServicesOf(service)).toEqual(['vpn', 'files']);
});
