import { expect, it, vi } from 'vitest';
import { warningsOfResult } from '../../../src/engine/results.ts';
import { createAddressApp, docker, engine } from './address-app.ts';

vi.setConfig({ testTimeout: 300_000 });

/** Returns two backends behind `front`. They start in the opposite order in each next version. */
const backends = (version: number, common: object = {}) => ({
  admin: { ...common, environment: { version }, depends_on: version % 2 ? [] : ['api'] },
  api: { ...common, environment: { version }, depends_on: version % 2 ? ['admin'] : [] },
  front: { ...common, depends_on: ['admin', 'api'] },
});

const FRONT_IS_KEPT = { services: [{ change: 'replaced' }, { change: 'replaced' }, { change: 'kept' }] };

it('replaced services keep their addresses through a deploy and its undo, also next to a shared network', async () => {
  const app = await createAddressApp();
  const networks = { shared: { external: true, name: app.sharedNetwork } };
  const common = { networks: ['default', 'shared'] };
  const resolve = () => app.resolve('api', 'admin', app.containerOf('api'));
  await app.deploy(backends(1, common), { networks });
  const addresses = await resolve();
  const front = await engine.container(app.containerOf('front'));
  const second = await app.deploy(backends(2, common), { networks });
  expect(second.comparison).toMatchObject(FRONT_IS_KEPT);
  expect(await resolve()).toEqual(addresses);
  await (await app.deploy(backends(3, common), { networks })).undo();
  expect(await resolve()).toEqual(addresses);
  await app.run('restart', 'front');
  expect((await engine.container(app.containerOf('front')))?.id).toBe(front?.id);
});

it('stopped services keep their addresses, whether covey or Docker starts them', async () => {
  const app = await createAddressApp();
  await app.deploy(backends(1));
  const addresses = await app.resolve('api', 'admin');
  await docker('stop', app.containerOf('api'), app.containerOf('admin'));
  expect(await app.run('resume', 'api')).toBeUndefined();
  await docker('start', app.containerOf('admin'));
  expect(await app.resolve('api', 'admin')).toEqual(addresses);
});

it('replicas keep their addresses on an internal network, and a new number of them replaces the caller', async () => {
  const app = await createAddressApp();
  const deploy = (version: number, scale: number) => {
    const services = backends(version);
    return app.deploy(
      { ...services, api: { ...services.api, scale } },
      { networks: { default: { internal: true } } },
    );
  };
  await deploy(1, 2);
  const addresses = await app.resolve('api', 'admin');
  expect((await deploy(2, 2)).comparison).toMatchObject(FRONT_IS_KEPT);
  expect(await app.resolve('api', 'admin')).toEqual(addresses);
  expect((await deploy(2, 1)).comparison).toMatchObject({
    services: [{}, {}, { reasons: ['it may call api, whose address can change'] }],
  });
});

it('a start-first container gets a second address, which its replacement inherits', async () => {
  const app = await createAddressApp();
  const services = (version: number) => ({
    api: { environment: { version } },
    front: { depends_on: ['api'] },
  });
  await app.deploy(services(1));
  const [first] = await app.resolve('api');
  const { comparison } = await app.deploy(services(2), { isStartFirst: true });
  expect(comparison).toMatchObject({ services: [{}, { cachesAddresses: true }] });
  await docker('rm', '--force', app.containerOf('api'));
  const [second] = await app.resolve('api');
  const { undo } = await app.deploy({ ...services(3), added: {} });
  expect(new Set([first, second, ...(await app.resolve('added'))]).size).toBe(3);
  expect(await app.resolve('api')).toEqual([second]);
  await undo();
  expect(await app.resolve('api')).toEqual([second]);
});

it('a network from an earlier version is recreated by the first deploy that needs fixed addresses', async () => {
  const app = await createAddressApp();
  await app.startWithCompose(backends(1));
  await docker('stop', app.containerOf('api'));
  expect(warningsOfResult(await app.run('resume', 'api'))).toMatchObject([{ reason: 'address-changed' }]);
  const newFront = { front: { ...backends(1).front, environment: { version: 2 } } };
  expect((await app.deploy({ ...backends(1), ...newFront })).comparison).toHaveProperty('services');
  expect((await app.deploy({ ...backends(2), ...newFront })).comparison).toEqual({
    restartsAll: expect.stringContaining('fixed addresses'),
  });
  const addresses = await app.resolve('api', 'admin');
  expect((await app.deploy({ ...backends(3), ...newFront })).comparison).toMatchObject(FRONT_IS_KEPT);
  expect(await app.resolve('api', 'admin')).toEqual(addresses);
});

it('on an external network, a changed service is replaced with its callers, but without its dependencies', async () => {
  const app = await createAddressApp();
  const networks = { default: { external: true, name: app.sharedNetwork } };
  await app.deploy(backends(1), { networks });
  const { comparison } = await app.deploy({ ...backends(1), api: backends(3).api }, { networks });
  expect(comparison).toMatchObject({
    services: [{ change: 'kept' }, {}, { reasons: ['it may call api, whose address can change'] }],
  });
});

it('a container moves to a network that becomes external, and the undo moves it back', async () => {
  const app = await createAddressApp();
  const joined = async () => Object.keys((await engine.container(app.containerOf('front')))?.networks ?? {});
  await app.deploy({ front: {} });
  const networks = { default: { external: true, name: app.sharedNetwork } };
  const { undo } = await app.deploy({ front: {} }, { networks });
  expect(await joined()).toEqual([app.sharedNetwork]);
  await undo();
  expect(await joined()).toEqual([`${app.project}_default`]);
});

it.each([
  [{ internal: true }, '{{.Internal}}', 'true'],
  [
    { ipam: { config: [{ subnet: '10.213.96.0/24' }] } },
    '{{(index .IPAM.Config 0).Subnet}}',
    '10.213.96.0/24',
  ],
])('a network is recreated with %j, and again by the undo', async (definition, format, expected) => {
  const app = await createAddressApp();
  const inspect = () => docker('network', 'inspect', '--format', format, `${app.project}_default`);
  await app.deploy({ front: {} });
  const { undo } = await app.deploy({ front: {} }, { networks: { default: definition } });
  expect([await inspect(), await app.resolve('front')]).toEqual([expected, [expect.any(String)]]);
  await undo();
  expect(await inspect()).not.toBe(expected);
  expect(await app.resolve('front')).toHaveLength(1);
});

it('a container that an interrupted start has left without its network is repaired by the next start', async () => {
  const app = await createAddressApp();
  await app.deploy({ api: {}, front: {} });
  const addresses = await app.resolve('api');
  await docker('stop', app.containerOf('api'));
  await engine.disconnect(`${app.project}_default`, app.containerOf('api'));
  await app.run('resume', 'api');
  expect(await app.resolve('api')).toEqual(addresses);
});

it('a move assigns the addresses before it holds requests', async () => {
  const app = await createAddressApp();
  await app.create({ front: {} });
  expect(await engine.container(app.containerOf('front'))).toMatchObject({
    state: 'created',
    endpoints: { [`${app.project}_default`]: { fixedAddress: expect.any(String) } },
  });
});
