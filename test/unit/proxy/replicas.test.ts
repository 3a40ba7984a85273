import { expect, it } from 'vitest';
import type { AppRecord } from '../../../src/app/record.ts';
import {
  findAmbiguousContainers,
  findServiceReplicas,
  type RoutableContainer,
} from '../../../src/proxy/replicas.ts';

const record = (ct: Record<string, string>) => ({ deploy_id: 'now', deploy_date: '', ct }) as AppRecord;
const view = (ct: Record<string, string> = { web: 'foo-web-1' }) => ({
  apps: [
    { name: 'foo', index: 6, record: record(ct) },
    { name: 'broken', index: 6, error: 'no JSON' },
  ],
});
const replica = (number: number, more: Partial<RoutableContainer> = {}): RoutableContainer => ({
  id: `a${number}`.padEnd(64, '0'),
  name: `foo-web-${number}`,
  project: 'foo',
  service: 'web',
  number,
  workingDir: '/deploy/foo-now',
  oneOff: false,
  state: 'running',
  health: 'none',
  aliases: {},
  ...more,
});
const found = (containers: RoutableContainer[], ct?: Record<string, string>) =>
  findServiceReplicas(view(ct), findAmbiguousContainers(containers)).standIns;
const id = (number: number) => replica(number).id.slice(0, 12);

it.each<[string, RoutableContainer[], string[] | undefined]>([
  ['one container with the recorded name', [replica(1)], undefined],
  ['no containers', [], undefined],
  ['three containers', [replica(3), replica(1), replica(2)], ['foo-web-1', 'foo-web-2', 'foo-web-3']],
  ['containers numbered 9 and 10', [replica(10), replica(9)], ['foo-web-9', 'foo-web-10']],
  ['one of two containers restarting', [replica(1, { state: 'restarting' }), replica(2)], ['foo-web-2']],
  ['one of two containers unhealthy', [replica(1), replica(2, { health: 'unhealthy' })], undefined],
  [
    'one of two containers still starting',
    [replica(1, { health: 'starting' }), replica(2, { health: 'healthy' })],
    ['foo-web-2'],
  ],
  [
    'only unhealthy containers',
    [1, 2].map((each) => replica(each, { health: 'unhealthy' })),
    ['foo-web-1', 'foo-web-2'],
  ],
  [
    'only stopped containers',
    [1, 2].map((each) => replica(each, { state: 'exited' })),
    ['foo-web-1', 'foo-web-2'],
  ],
  ['one container with a number other than 1', [replica(2)], [id(2)]],
  ['an additional one-off container', [replica(1), replica(2, { oneOff: true })], undefined],
  [
    'an additional container of the next release',
    [replica(1), replica(2, { workingDir: '/deploy/foo-next' })],
    undefined,
  ],
  [
    'an additional container of the previous release',
    [replica(1, { workingDir: '/deploy/foo-old' }), replica(2)],
    [id(2)],
  ],
  [
    'containers retained from an older release and one of the next release',
    [1, 2, 3].map((each) =>
      replica(each, { workingDir: each === 3 ? '/deploy/foo-next' : '/deploy/foo-old' }),
    ),
    ['foo-web-1', 'foo-web-2'],
  ],
])('routes to the usable containers of a service with %s', (_, containers, hosts) => {
  const standIns = found(containers).get('foo');
  expect(standIns?.names['foo-web-1']).toEqual(hosts);
  expect(standIns?.after ?? -1).toBeLessThan(0);
});

it('counts stopped and unhealthy containers, but not those of another release', () => {
  const counted = (...containers: RoutableContainer[]) =>
    findServiceReplicas(view(), findAmbiguousContainers(containers)).counts.get('foo');
  const exited = { state: 'exited' };
  expect(counted(replica(1), replica(2, exited), replica(3, { health: 'unhealthy' }))).toEqual({
    'foo-web-1': 3,
  });
  expect(counted(replica(1), replica(2, { workingDir: '/deploy/foo-next' }))).toBeUndefined();
});

it('uses the container ID if another app has its name as an alias on the same network', () => {
  const own = replica(1, { name: 'Web', aliases: { net: ['web'] } });
  const other = replica(1, { project: 'bar', name: 'bar-web-1', aliases: { net: ['web'] } });
  const elsewhere = replica(1, { project: 'bar', name: 'bar-web-1', aliases: { bar: ['web'] } });
  expect(found([own, elsewhere], { web: 'Web' }).size).toBe(0);
  expect(found([own, other], { web: 'Web' }).get('foo')?.names).toEqual({ Web: [id(1)] });
});
