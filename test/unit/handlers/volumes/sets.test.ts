import { describe, expect, it } from 'vitest';
import { formatDeployDate, parseRecord } from '../../../../src/app/record.ts';
import { volumesToSnapshot } from '../../../../src/handlers/volumes/jobs/snapshot-jobs.ts';
import { replicationProblems } from '../../../../src/handlers/volumes/problems.ts';
import { failoverSetVolumesIn, groupsToReplicate } from '../../../../src/handlers/volumes/sets/members.ts';
import { volumeRows } from '../../../../src/handlers/volumes/volumes.ts';
import { formatSnapshotName } from '../../../../src/volumes/snapshot-name.ts';

const base = {
  repo_url: 'r',
  branch: 'b',
  master: 'n1',
  slave: 'n2',
  volumes: ['a', 'b', 'c'],
  settings: {},
};
const appWith = (fields: object) => ({
  name: 'shop',
  index: 1,
  record: parseRecord('shop', JSON.stringify({ ...base, ...fields })),
});
const viewWith = (fields: object) => ({
  apps: [appWith(fields)],
  maintenance: new Set<string>(),
  members: [],
});

it.each([
  ['all volumes of an app with settings', {}, ['a', 'b', 'c']],
  ['no volume whose replication is off', { schedules: [{ volume: 'b', replicate: 'off' }] }, ['a', 'c']],
  ['no volume of an app without settings', { settings: undefined }, []],
])('the set of a failover has %s', (_, fields, volumes) => {
  expect(failoverSetVolumesIn(viewWith(fields), 'shop')).toEqual(volumes);
});

it('the replicated volumes of an app with settings are one group, at their shortest interval', () => {
  const schedules = [
    { volume: 'a', replicate: '1h' },
    { volume: 'b', replicate: 'off' },
    { volume: 'c', replicate: '10s' },
  ];
  expect(groupsToReplicate('n1', viewWith({ schedules }))).toEqual([
    { app: 'shop', index: 1, volumes: ['a', 'c'], to: 'n2', every: 10_000, isSet: true },
  ]);
});

it('an app with settings has one scheduled snapshot job, at the shortest interval', () => {
  const schedules = [
    { volume: 'a', snapshot: '1h' },
    { volume: 'b', snapshot: '10m' },
  ];
  expect(volumesToSnapshot('n1', viewWith({ schedules }))).toEqual([
    { app: 'shop', index: 1, volume: 'b', every: 600_000, set: ['a', 'b', 'c'] },
  ]);
});

describe('the replica of an app with settings', () => {
  const NOW = Date.UTC(2026, 0, 2);
  const ago = (seconds: number) => NOW - seconds * 1000;
  const replication = (seconds: number) => formatSnapshotName('a', ago(seconds) * 1000);
  const operation = (seconds: number) => formatSnapshotName('a', ago(seconds) * 1000 + 1);

  // The ages are in seconds. A replica with the age 0 does not exist.
  it.each([
    ['is not late after 59 s', 86_400, 59, replication(20), '', false],
    ['is late after 61 s', 86_400, 61, replication(5), '', true],
    ['is not late before the first set after a long build', 900, 0, '', '', false],
    ['is not late while the first set is sent', 900, 0, replication(30), '', false],
    ['is late if the first set takes more than a minute', 900, 0, replication(61), '', true],
    ['is late if no set was created long after the deploy', 7_200, 0, '', '', true],
    ['is late while a deploy pauses replication', 86_400, 70, operation(50), '', true],
    ['is not late right after the commit of a long deploy', 900, 120, operation(100), '', false, 2],
    ['is not late while the first set after a deploy is sent', 900, 120, replication(2), '', false, 3],
    ['is late after a deploy if nothing is sent', 300, 90, replication(91), '', true],
    ['is late after a deploy if replication fails', 300, 90, replication(2), 'full', true],
  ])('%s', (_, deployAge, replicaAge, newest, replicationError, isLate, commitAge = deployAge) => {
    const deploy_date = formatDeployDate(new Date(ago(deployAge)));
    const records = [
      appWith({
        deploy_date,
        revision: ago(commitAge),
        volumes: ['a'],
        schedules: [{ volume: 'a', replicate: '30s' }],
      }),
    ];
    const replicatedAt = replicaAge && ago(replicaAge);
    const volume = { volume: 'a', live: true, newest, replicatedTo: 'n2', replicatedAt, replicationError };
    const nodes = [{ name: 'n1', reachable: true, volumes: [volume] }];
    const problems = replicationProblems(volumeRows(records, nodes, NOW), records, nodes, NOW);
    expect(problems.map(({ reason }) => reason)).toEqual(isLate ? ['replica-late'] : []);
  });
});
