import { describe, expect, it } from 'vitest';
import {
  type PinOptions,
  pinModel,
  tenantOfPinnedModel,
  unpinModel,
} from '../../../../src/docker/compose/pinned.ts';
import { findScriptService } from '../../../../src/docker/compose/script-inside.ts';

const logLimits = { maxSize: '10m', maxFile: 3 };
const project = 'shopmasterddb14';
const networks = {
  front: { name: 'cluster_default', external: true },
  default: { name: `${project}_default` },
};
const file = (services: object) => ({ name: project, services, networks });
const pinForTenant = (services: object, runtime?: string) =>
  pinModel(file(services), { images: {}, logLimits, tenant: { name: 'alice', runtime } }) as {
    services: Record<string, Record<string, unknown>>;
    networks: object;
  };

describe("a tenant's service", () => {
  it("gets the default limits, and the cluster's runtime and security settings", () => {
    const { services, networks: pinnedNetworks } = pinForTenant(
      { web: { image: 'x', networks: { front: null } } },
      'runsc',
    );
    expect(services.web).toMatchObject({
      cpus: 1,
      mem_limit: '536870912',
      memswap_limit: '536870912',
      pids_limit: 512,
      security_opt: ['no-new-privileges:true'],
      cap_drop: ['MKNOD', 'NET_RAW'],
      runtime: 'runsc',
      logging: { driver: 'json-file' },
    });
    const bridge = expect.stringMatching(/^cvt-[0-9a-f]{8}$/); // Firewalls match this prefix.
    expect(pinnedNetworks).toEqual({
      front: { name: 'covey-tenant-alice', external: true },
      default: { ...networks.default, driver_opts: { 'com.docker.network.bridge.name': bridge } },
    });
  });

  it.each<[string, object, object]>([
    [
      'its own limits, from either place in the compose file',
      { mem_limit: '1000', deploy: { replicas: 2, resources: { limits: { cpus: 0.25, pids: 5 } } } },
      {
        mem_limit: '1000',
        memswap_limit: '1000',
        cpus: 0.25,
        pids_limit: 5,
        deploy: { replicas: 2, resources: {} },
      },
    ],
    [
      'the default limits instead of values that Docker treats as unlimited',
      { mem_limit: '0', memswap_limit: '-1', pids_limit: -1, cpus: 0 },
      { mem_limit: '536870912', memswap_limit: '536870912', pids_limit: 512, cpus: 1 },
    ],
    [
      'no memory reservation above its limit',
      { mem_reservation: '9999999999', deploy: { resources: { reservations: { memory: '9999999999' } } } },
      { mem_limit: '536870912', deploy: { resources: { reservations: {} } } },
    ],
    [
      'log limits and no-new-privileges, whatever it declares',
      { logging: { driver: 'syslog' }, security_opt: ['no-new-privileges:false', 'label=a'] },
      { logging: { driver: 'json-file' }, security_opt: ['label=a', 'no-new-privileges:true'] },
    ],
  ])('gets %s', (_, declared, expected) => {
    expect(pinForTenant({ web: { image: 'x', ...declared } }).services.web).toMatchObject(expected);
  });

  it.each([
    ["another app's container", { 'blogmaster0a1b2-web-1': {} }],
    ['an external host, by an alias', { web: { networks: { front: { aliases: ['auth.example.com'] } } } }],
    ['any container, by container_name', { web: { container_name: 'wordpress' } }],
    ['an external host, by its hostname', { web: { hostname: 'mail.example.com' } }],
  ])('is rejected on the shared network if it could impersonate %s', (_, services) => {
    const onSharedNetwork = Object.entries(services).map(([name, each]) => [
      name,
      { networks: { front: {} }, ...each },
    ]);
    expect(() => pinForTenant(Object.fromEntries(onSharedNetwork))).toThrow(
      expect.objectContaining({ code: 'refused' }),
    );
    const onPrivateNetwork = Object.entries(services).map(([name, each]) => [
      name,
      { ...each, networks: { default: {} } },
    ]);
    expect(() => pinForTenant(Object.fromEntries(onPrivateNetwork))).not.toThrow();
  });
});

it.each<[string, object, object]>([
  ['an external network', {}, { other: { name: 'blog_default', external: true } }],
  ["another tenant's network name", {}, { other: { name: 'covey-tenant-bob' } }],
  ['a macvlan network', {}, { other: { name: `${project}_other`, driver: 'macvlan' } }],
  ['a bridge with driver options', {}, { other: { name: `${project}_other`, driver_opts: { a: 'br0' } } }],
  ["Docker's default bridge", { network_mode: 'bridge' }, {}],
  ['an empty network_mode', { network_mode: '' }, {}],
])("rejects a tenant's app that uses %s", (_, service, extraNetworks) => {
  const model = { ...file({ web: { image: 'x', ...service } }), networks: { ...networks, ...extraNetworks } };
  const pinOptions: PinOptions = { images: {}, logLimits };
  expect(() => pinModel(model, { ...pinOptions, tenant: { name: 'alice' } })).toThrow(
    /not allowed to use these networks/,
  );
  expect(() => pinModel(model, pinOptions)).not.toThrow();
});

it("lets a tenant's app name its own network, as the tenant policy allows", () => {
  const model = { ...file({ web: { image: 'x' } }), networks: { back: { name: `${project}_backend` } } };
  expect(() => pinModel(model, { images: {}, logLimits, tenant: { name: 'alice' } })).not.toThrow();
});

it("rejects a tenant's compose file that imitates a pinned file", () => {
  const forged = { 'x-covey-source': { images: {}, logging: ['web'], empty: [] } };
  const model = { ...file({ web: { image: 'x', logging: { driver: 'syslog' } } }), ...forged };
  const pinOptions: PinOptions = { images: {}, logLimits, tenant: { name: 'alice' } };
  expect(() => pinModel(model, pinOptions)).toThrow(
    'The compose file contains `x-covey-source`, which is reserved for covey.',
  );
});

it('restores the declared model and the tenant from a pinned model', () => {
  const model = file({
    web: {
      image: 'x',
      networks: { front: {}, default: null },
      deploy: { resources: { limits: { cpus: 0.5 }, reservations: { memory: '5' } } },
      logging: { driver: 'none' },
      runtime: 'other',
    },
    db: { image: 'y', cap_drop: ['ALL'], mem_limit: '7', networks: { default: null } },
  });
  const tenant = { name: 'alice', runtime: 'runsc' };
  const pinned = pinModel(model, { images: { web: 'kept:1' }, logLimits, tenant });
  expect(unpinModel(pinned)).toEqual(model);
  expect(tenantOfPinnedModel(pinned)).toBe('alice');
  expect(tenantOfPinnedModel(pinModel(model, { images: {}, logLimits }))).toBe(undefined);
});

describe('the service in which scripts run', () => {
  const many = { web: { image: 'x' }, db: { image: 'y' }, tool: { image: 'z', profiles: ['tools'] } };
  const chosen = (services: object, scripts?: string) =>
    findScriptService(pinModel({ ...file(services), 'x-covey': { scripts } }, { images: {}, logLimits }));

  it('is the only service, or the configured one', () => {
    expect(chosen({ web: { image: 'x' }, tool: many.tool })).toBe('web');
    expect(chosen(many, 'db')).toBe('db');
  });

  it.each([
    [undefined, /several services: web, db/],
    ['shop', /service shop, which is not in the compose file/],
    ['tool', /service tool, which runs only with a profile/],
  ])('cannot be chosen if x-covey.scripts is %s', (scripts, message) => {
    expect(() => chosen(many, scripts)).toThrow(message);
  });
});
