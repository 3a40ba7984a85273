import { describe, expect, it } from 'vitest';
import { scriptService } from '../../../../src/docker/compose/script-inside.ts';
import { opened, sealed, tenantOf } from '../../../../src/docker/compose/sealed.ts';

const logBounds = { maxSize: '10m', maxFile: 3 };
const project = 'shopmasterddb14';
const networks = {
  front: { name: 'cluster_default', external: true },
  default: { name: `${project}_default` },
};
const file = (services: object) => ({ name: project, services, networks });
const seal = (services: object, runtime?: string) =>
  sealed(file(services), { images: {}, logBounds, tenant: { name: 'alice', runtime } }) as {
    services: Record<string, Record<string, unknown>>;
    networks: object;
  };

describe('a service of a tenant', () => {
  it('gets the defaults where it sets nothing, and runs as the cluster says', () => {
    const { services, networks: on } = seal({ web: { image: 'x', networks: { front: null } } }, 'runsc');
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
    const bridge = expect.stringMatching(/^cvt-[0-9a-f]{8}$/); // a firewall knows them by that
    expect(on).toEqual({
      front: { name: 'covey-tenant-alice', external: true },
      default: { ...networks.default, driver_opts: { 'com.docker.network.bridge.name': bridge } },
    });
  });

  it.each<[string, object, object]>([
    [
      'its own, wherever they stand',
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
      'the default in the place of what is none to Docker',
      { mem_limit: '0', memswap_limit: '-1', pids_limit: -1, cpus: 0 },
      { mem_limit: '536870912', memswap_limit: '536870912', pids_limit: 512, cpus: 1 },
    ],
    [
      'no more than its limit, whatever it reserves',
      { mem_reservation: '9999999999', deploy: { resources: { reservations: { memory: '9999999999' } } } },
      { mem_limit: '536870912', deploy: { resources: { reservations: {} } } },
    ],
    [
      'bounded logs and no new privileges, whatever it says of them',
      { logging: { driver: 'syslog' }, security_opt: ['no-new-privileges:false', 'label=a'] },
      { logging: { driver: 'json-file' }, security_opt: ['label=a', 'no-new-privileges:true'] },
    ],
  ])('gets %s', (_, declared, expected) => {
    expect(seal({ web: { image: 'x', ...declared } }).services.web).toMatchObject(expected);
  });

  it.each([
    ['another app’s container', { 'blogmaster0a1b2-web-1': {} }],
    ['a host elsewhere', { web: { networks: { front: { aliases: ['auth.example.com'] } } } }],
    ['a container that it chooses', { web: { container_name: 'wordpress' } }],
    ['a host by its own hostname', { web: { hostname: 'mail.example.com' } }],
  ])('is refused a name on the common network by which it is taken for %s', (_, services) => {
    const all = Object.entries(services).map(([name, each]) => [name, { networks: { front: {} }, ...each }]);
    expect(() => seal(Object.fromEntries(all))).toThrow(expect.objectContaining({ code: 'refused' }));
    const alone = Object.entries(services).map(([name, each]) => [
      name,
      { ...each, networks: { default: {} } },
    ]);
    expect(() => seal(Object.fromEntries(alone))).not.toThrow();
  });
});

it.each<[string, object, object]>([
  ['that somebody else has made', {}, { other: { name: 'blog_default', external: true } }],
  ['by the name of somebody else’s', {}, { other: { name: 'covey-tenant-bob' } }],
  ['of the host', {}, { other: { name: `${project}_other`, driver: 'macvlan' } }],
  ['on a bridge of the host', {}, { other: { name: `${project}_other`, driver_opts: { a: 'br0' } } }],
  ['of all other containers', { network_mode: 'bridge' }, {}],
  ['of Docker, by an empty network_mode', { network_mode: '' }, {}],
])('an app of a tenant is on no network %s', (_, service, more) => {
  const read = { ...file({ web: { image: 'x', ...service } }), networks: { ...networks, ...more } };
  const about = { images: {}, logBounds };
  expect(() => sealed(read, { ...about, tenant: { name: 'alice' } })).toThrow(
    /not allowed to use these networks/,
  );
  expect(() => sealed(read, about)).not.toThrow();
});

it('an app of a tenant may name its own network, as the judge lets it', () => {
  const read = { ...file({ web: { image: 'x' } }), networks: { back: { name: `${project}_backend` } } };
  expect(() => sealed(read, { images: {}, logBounds, tenant: { name: 'alice' } })).not.toThrow();
});

it('a compose file of a tenant that passes for a sealed one is refused', () => {
  const forged = { 'x-covey-source': { images: {}, logging: ['web'], empty: [] } };
  const read = { ...file({ web: { image: 'x', logging: { driver: 'syslog' } } }), ...forged };
  const about = { images: {}, logBounds, tenant: { name: 'alice' } };
  expect(() => sealed(read, about)).toThrow(
    'The compose file contains `x-covey-source`, which is reserved for covey.',
  );
});

it('what the repository declares is told as it was', () => {
  const read = file({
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
  const found = sealed(read, { images: { web: 'kept:1' }, logBounds, tenant });
  expect(opened(found)).toEqual(read);
  expect(tenantOf(found)).toBe('alice');
  expect(tenantOf(sealed(read, { images: {}, logBounds }))).toBe(undefined);
});

describe('the service in which scripts run', () => {
  const many = { web: { image: 'x' }, db: { image: 'y' }, tool: { image: 'z', profiles: ['tools'] } };
  const chosen = (services: object, scripts?: string) =>
    scriptService(sealed({ ...file(services), 'x-covey': { scripts } }, { images: {}, logBounds }));

  it('is the only one, or the one that is named', () => {
    expect(chosen({ web: { image: 'x' }, tool: many.tool })).toBe('web');
    expect(chosen(many, 'db')).toBe('db');
  });

  it.each([
    [undefined, /several services: web, db/],
    ['shop', /service shop, which is not in the compose file/],
    ['tool', /service tool, which runs only with a profile/],
  ])('is asked for where %s is named', (scripts, message) => {
    expect(() => chosen(many, scripts)).toThrow(message);
  });
});
