import { describe, expect, it } from 'vitest';
import { toPreviewModel } from '../../../../src/docker/compose/preview.ts';

const hosts = {
  'shop.example.com': 'cart.shop.example.com',
  'www.shop.example.com': 'cart.www.shop.example.com',
};

interface Model {
  services: { web: Record<string, unknown> };
  networks: Record<string, unknown>;
  volumes: Record<string, unknown>;
}

const previewOf = (web: object, rest: object = {}) =>
  toPreviewModel(
    { name: 'shopcart', services: { web }, ...rest },
    { hosts, project: 'shopcart', dir: '/deploy/shop' },
  ) as Model;

describe('the compose model of a preview', () => {
  it.each([
    ['https://shop.example.com {', 'https://cart.shop.example.com {'],
    ['http://Shop.Example.com:8080/a', 'http://cart.shop.example.com:8080/a'],
    ['www.shop.example.com, shop.example.com', 'cart.www.shop.example.com, cart.shop.example.com'],
    ['Open shop.example.com.', 'Open cart.shop.example.com.'],
    ['mail@shop.example.com', 'mail@shop.example.com'],
    ['api.shop.example.com', 'api.shop.example.com'],
    ['my-shop.example.com', 'my-shop.example.com'],
    ['shop.example.com.evil.org', 'shop.example.com.evil.org'],
    ['shop.example.company', 'shop.example.company'],
  ])("replaces only the app's exact host names: %s", (input, expected) => {
    expect(previewOf({ environment: { CADDYFILE: input, OPEN: null } }).services.web.environment).toEqual({
      CADDYFILE: expected,
      OPEN: null,
    });
  });

  it('omits container names, ports, HAPROXY, node labels, cron jobs and failover settings', () => {
    const web = {
      image: 'shop',
      container_name: 'shop',
      ports: [{ published: '2222' }],
      labels: { 'covey.nodes': 'all', a: 'b' },
      environment: { HAPROXY: 'ssh: {}', A: 'b' },
    };
    const model = previewOf(web, { 'x-covey': { cron: {}, takeover: {} } });
    expect(model).toMatchObject({ 'x-covey': { backup: { every: 'off' } } });
    expect(model.services.web).toEqual({ image: 'shop', environment: { A: 'b' }, labels: { a: 'b' } });
  });

  it('shares no writable mount, volume or private network with the live app', () => {
    const mounts = [
      { type: 'volume', source: 'data', target: '/data' },
      { type: 'bind', source: '/srv/shop', target: '/files' },
      { type: 'bind', source: '/srv/fonts', target: '/fonts', read_only: true },
      { type: 'bind', source: '/deploy/shop/conf', target: '/conf' },
      { type: 'bind', source: '/deploy/shop-2', target: '/other' },
    ];
    const volumes = {
      data: { name: 'shop-data', driver: 'local' },
      common: { name: 'common', external: true },
      own: { name: 'shopcart_own' },
    };
    const networks = {
      cluster_default: { name: 'cluster_default', external: true },
      databases: { name: 'databases', external: true },
      default: { name: 'shopcart_default', ipam: { config: [{ subnet: '10.9.0.0/24' }] } },
    };
    const model = previewOf({ volumes: mounts }, { volumes, networks });
    expect(model.services.web.volumes).toEqual([
      mounts[0],
      { type: 'volume', target: '/files' },
      ...[mounts[2], mounts[3]],
      { type: 'volume', target: '/other' },
    ]);
    expect(model.volumes).toEqual({
      data: { name: 'shopcart_data', driver: 'local' },
      common: { name: 'shopcart_common' },
      own: { name: 'shopcart_own' },
    });
    expect(model.networks).toEqual({
      cluster_default: networks.cluster_default,
      databases: { name: 'shopcart_databases' },
      default: { name: 'shopcart_default' },
    });
  });
});
