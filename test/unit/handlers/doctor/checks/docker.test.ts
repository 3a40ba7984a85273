import { describe, expect, it } from 'vitest';
import type { Container } from '../../../../../src/docker/engine.ts';
import { findAmbiguousServiceNames } from '../../../../../src/docker/scoped-names.ts';
import {
  checkAddressPools,
  checkComposeVersion,
  checkDockerDisk,
  checkDockerNetwork,
  checkHaproxyNetwork,
  checkMtus,
  checkStorageDriver,
  checkVolumeDriver,
  serviceNameChecks,
} from '../../../../../src/handlers/doctor/checks/docker.ts';
import { createServiceNameSource } from '../../../../../src/handlers/doctor/sources/programs.ts';
import { runChecks } from '../../../../../src/lib/check.ts';

describe('the Docker checks', () => {
  it.each([
    ['2.40.0', 'ok'],
    ['2.26.1-4', 'error'],
    ['v2.40.3', 'ok'],
    ['3.0.0', 'ok'],
    ['2.19.9', 'error'],
    ['v1.29.2', 'error'],
    ['', 'error'],
  ])('rate the Compose version %j as %s', (version, state) => {
    expect(checkComposeVersion(version).state).toBe(state);
  });

  it('report an error if the network is missing or HAProxy is not on the host network', () => {
    expect(checkDockerNetwork('cluster_default', true).state).toBe('ok');
    expect(checkDockerNetwork('cluster_default', false)).toMatchObject({
      state: 'error',
      hint: expect.stringContaining('node/install.sh'),
    });
    expect(checkHaproxyNetwork('h', true).state).toBe('ok');
    expect(checkHaproxyNetwork('h', false)).toMatchObject({
      state: 'error',
      found: 'h does not use the host network',
    });
    expect(checkHaproxyNetwork('h', undefined)).toMatchObject({
      state: 'error',
      found: 'container h does not exist',
    });
  });

  const gib = 1024 ** 3;
  it.each([
    [100 * gib, 50 * gib, undefined, 'ok', '50 GiB of 100 GiB are free in /d (50 %)'],
    [100 * gib, 9 * gib, 1e6, 'warning', '9 %'],
    [100 * gib, 1 * gib, 1e6, 'error', '1 %'],
    [5 * gib, 0.9 * gib, 1e6, 'error', '18 %'],
    [0, 0, undefined, 'error', '0 %'],
    [100 * gib, 50 * gib, 12, 'error', 'fewer than 1,000 free inodes'],
  ])('rate a disk of %d bytes with %d bytes and %s inodes free as %s', (size, free, files, state, found) => {
    const finding = checkDockerDisk({ root: '/d', size, free, files });
    expect(finding).toMatchObject({ state, found: expect.stringContaining(found) });
    expect(finding.hint).toEqual(state === 'ok' ? '' : expect.stringContaining('docker system df'));
  });

  it('warn if Docker cannot create another network', () => {
    expect(checkAddressPools(undefined).state).toBe('ok');
    expect(checkAddressPools('no available pool')).toMatchObject({
      state: 'warning',
      found: expect.stringContaining('no available pool'),
      hint: expect.stringMatching(/network prune.*default-address-pools.*`bip`/),
    });
  });

  it.each([
    ['overlay2', false, 'ok'],
    ['overlayfs', true, 'ok'],
    ['btrfs', false, 'warning'],
  ])('rate the storage driver %s (containerd: %s) as %s', (driver, isContainerd, state) => {
    expect(checkStorageDriver({ driver, isContainerd }).state).toBe(state);
  });

  it("warn about networks with a larger MTU than the host's", () => {
    const mtus = (bridge: number) => new Map(Object.entries({ shared: 1450, bridge, small: 1400 }));
    expect(checkMtus('shared', mtus(1450)).state).toBe('ok');
    expect(checkMtus('shared', mtus(1500))).toMatchObject({
      state: 'warning',
      found: expect.stringMatching(/MTU is 1450.*: bridge$/),
    });
  });

  it('report an error if the plugin is not a volume driver', () => {
    expect(checkVolumeDriver('any:1', ['VolumeDriver']).state).toBe('ok');
    expect(checkVolumeDriver('any:1', ['NetworkDriver'])).toMatchObject({
      state: 'error',
      found: expect.stringContaining('NetworkDriver'),
    });
  });
});

const container = (project: string, service: string, more: object = {}) =>
  ({
    project,
    service,
    workingDir: `/deploy/${project}_master.12345-0b2c-7a52`,
    aliases: { net: [`${project}-${service}-1`, service], [project]: [service] },
    ...more,
  }) as unknown as Container;
const linked = (project: string, service: string) =>
  container(project, service, { aliases: { net: [service, `${service}.${project}`] } });

const two = (project: string, more?: object) => ['web', 'api'].map((each) => container(project, each, more));

const runCheck = async (containers: Container[]) => {
  const deps = { config: { deploy: '/deploy' }, engine: { containers: async () => containers } };
  const [finding] = await runChecks(
    serviceNameChecks(createServiceNameSource(deps)),
    new AbortController().signal,
  );
  return finding;
};

it.each<[string, Container[]]>([
  ['no running containers', []],
  ['different service names', [container('shop', 'web'), container('blog', 'api')]],
  ['one service per app', [container('shop', 'web'), container('blog', 'web')]],
  [
    'the same service name on separate networks',
    [...two('shop'), container('blog', 'api', { aliases: { blog: ['api'] } })],
  ],
  [
    'apps that link to their own services',
    [linked('shop', 'web'), linked('shop', 'api'), linked('blog', 'api')],
  ],
  [
    'a one-off container that has no service alias',
    [
      ...['web', 'api'].map((each) => linked('shop', each)),
      container('shop', 'web', { oneOff: true, aliases: { net: ['shop-web-run-1a2b'] } }),
      linked('blog', 'api'),
    ],
  ],
  [
    'containers that covey did not deploy',
    [...two('shop', { workingDir: '/home/a' }), linked('blog', 'api')],
  ],
  ['containers that Compose did not create', [...two('', { workingDir: '' }), linked('blog', 'api')]],
])('finds no ambiguous service name with %s', async (_, containers) => {
  expect(await runCheck(containers)).toMatchObject({ check: 'service names', state: 'ok' });
});

it('warns about an app started by an older version if its service names can resolve to another app', async () => {
  const apps = [...two('shop'), linked('blog', 'api')];
  expect(await runCheck(apps)).toMatchObject({
    state: 'warning',
    found:
      'shop_master.12345 may reach containers of blog by the name api: an older version of covey started the app',
    apps: [expect.objectContaining({ app: 'shop_master.12345', reason: 'service-name-ambiguous' })],
    hint: expect.stringContaining('covey app deploy'),
  });
  expect(findAmbiguousServiceNames(apps).map(({ other }) => other)).toEqual(['blog']);
});
