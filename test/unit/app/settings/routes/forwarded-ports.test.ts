import { expect, it } from 'vitest';
import { describeRelease } from '../../../../../src/app/definition/describe.ts';
import { applySettings } from '../../../../../src/app/settings/apply.ts';
import { appSettingsSchema } from '../../../../../src/app/settings/settings.ts';

const port = (number: number, more = {}) => ({ target: number, published: `${number}`, ...more });

function releaseAfterRollback(ports: object[], forwarded: number[]) {
  const settings = appSettingsSchema.parse({ adopted: true, data_only: true, forwarded_ports: forwarded });
  const context = {
    app: 'shop',
    project: 'shop',
    root: '/shop',
    driver: 'ours',
    mounts: new Map(),
    settings,
  };
  const config = applySettings({ name: 'shop', services: { web: { image: 'web', ports } } }, context);
  const source = { project: 'shop', commit: 'c', driver: 'ours', hasUpdateScript: false, isOld: true };
  const { haproxy, host } = describeRelease({ ...source, config, nodes: [] });
  return { haproxy: Object.keys(haproxy), docker: host?.ports.map(({ from }) => from) };
}

it.each([
  ['keeps the ports that HAProxy has', [port(2222), port(9000)], [2222], ['shop-port-2222'], [9000]],
  ['leaves all ports to Docker if HAProxy has none', [port(2222)], [], [], [2222]],
  ['never forwards a loopback port', [port(2222, { host_ip: '127.0.0.1' })], [2222], [], [2222]],
])('a rollback past an adoption %s', (_, ports, forwarded, haproxy, docker) => {
  expect(releaseAfterRollback(ports, forwarded)).toEqual({ haproxy, docker });
});
