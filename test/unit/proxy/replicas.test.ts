import { expect, it } from 'vitest';
import type { AppRecord } from '../../../src/app/record.ts';
import { ambiguousIn, type Replica, replicasOf } from '../../../src/proxy/replicas.ts';

const record = (ct: Record<string, string>) => ({ deploy_id: 'now', deploy_date: '', ct }) as AppRecord;
const view = (ct: Record<string, string> = { web: 'foo-web-1' }) => ({
  apps: [
    { name: 'foo', index: 6, record: record(ct) },
    { name: 'broken', index: 6, error: 'no JSON' },
  ],
});
const replica = (number: number, more: Partial<Replica> = {}): Replica => ({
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
const found = (containers: Replica[], ct?: Record<string, string>) =>
  replicasOf(view(ct), ambiguousIn(containers)).standIns;
const id = (number: number) => replica(number).id.slice(0, 12);

it.each<[string, Replica[], string[] | undefined]>([
  ['one of its name', [replica(1)], undefined],
  ['none', [], undefined],
  ['several', [replica(3), replica(1), replica(2)], ['foo-web-1', 'foo-web-2', 'foo-web-3']],
  ['ten', [replica(10), replica(9)], ['foo-web-9', 'foo-web-10']],
  ['one that restarts', [replica(1, { state: 'restarting' }), replica(2)], ['foo-web-2']],
  ['one that is not well', [replica(1), replica(2, { health: 'unhealthy' })], undefined],
  [
    'one that is not up yet',
    [replica(1, { health: 'starting' }), replica(2, { health: 'healthy' })],
    ['foo-web-2'],
  ],
  [
    'none that is well',
    [1, 2].map((each) => replica(each, { health: 'unhealthy' })),
    ['foo-web-1', 'foo-web-2'],
  ],
  ['none that runs', [1, 2].map((each) => replica(each, { state: 'exited' })), ['foo-web-1', 'foo-web-2']],
  ['another one than the first', [replica(2)], [id(2)]],
  ['one that somebody runs by hand beside it', [replica(1), replica(2, { oneOff: true })], undefined],
  [
    'one of the next release beside it',
    [replica(1), replica(2, { workingDir: '/deploy/foo-next' })],
    undefined,
  ],
  [
    'one of the release before beside it',
    [replica(1, { workingDir: '/deploy/foo-old' }), replica(2)],
    [id(2)],
  ],
  [
    'some that a release kept, and one of the next beside them',
    [1, 2, 3].map((each) =>
      replica(each, { workingDir: each === 3 ? '/deploy/foo-next' : '/deploy/foo-old' }),
    ),
    ['foo-web-1', 'foo-web-2'],
  ],
])('requests go to all containers that can answer: %s', (_, containers, hosts) => {
  const standIns = found(containers).get('foo');
  expect(standIns?.names['foo-web-1']).toEqual(hosts);
  expect(standIns?.after ?? -1).toBeLessThan(0);
});

it('all are counted, whoever is well, but for those of another release', () => {
  const counted = (...containers: Replica[]) => replicasOf(view(), ambiguousIn(containers)).counts.get('foo');
  const exited = { state: 'exited' };
  expect(counted(replica(1), replica(2, exited), replica(3, { health: 'unhealthy' }))).toEqual({
    'foo-web-1': 3,
  });
  expect(counted(replica(1), replica(2, { workingDir: '/deploy/foo-next' }))).toBeUndefined();
});

it("a name that is another app's on the network too leads to the app's own container", () => {
  const own = replica(1, { name: 'Web', aliases: { net: ['web'] } });
  const other = replica(1, { project: 'bar', name: 'bar-web-1', aliases: { net: ['web'] } });
  const elsewhere = replica(1, { project: 'bar', name: 'bar-web-1', aliases: { bar: ['web'] } });
  expect(found([own, elsewhere], { web: 'Web' }).size).toBe(0);
  expect(found([own, other], { web: 'Web' }).get('foo')?.names).toEqual({ Web: [id(1)] });
});
