import { describe, expect, it } from 'vitest';
import { diffObservations } from '../../../../../src/handlers/events/detect/diff.ts';
import {
  fillFromPrevious,
  type ObservedReplica,
} from '../../../../../src/handlers/events/detect/observation.ts';
import { APP, eventsBetween, member, node, observation, record, viewOf } from './observations.ts';

const shop = (index: number, more: object = {}) => ({ view: viewOf({ [APP]: [record(more), index] }) });

describe('app events', () => {
  it.each([
    ['app.deployed for a new record', {}, shop(5), [`app.deployed ${APP} node1`]],
    ['nothing for an unchanged record', shop(5), shop(5), []],
    ['app.deployed for a new release', shop(5), shop(6, { deploy_id: 'd2' }), [`app.deployed ${APP} node1`]],
    [
      'app.deployed for a change of replica',
      shop(5),
      shop(6, { slave: null }),
      [`app.deployed ${APP} node1`],
    ],
    [
      'app.deployed for a change of master',
      shop(5),
      shop(6, { master: 'node3' }),
      [`app.deployed ${APP} node3`],
    ],
    [
      'app.changed for a change of another field',
      shop(5),
      shop(6, { urls: 'http://a' }),
      [`app.changed ${APP}`],
    ],
    [
      'app.changed for a record that becomes unreadable',
      shop(5),
      { view: viewOf({ [APP]: ['{', 6] }) },
      [`app.changed ${APP}`],
    ],
    [
      'app.changed for a record that is repaired',
      { view: viewOf({ [APP]: ['{', 6] }) },
      shop(7),
      [`app.changed ${APP}`],
    ],
    ['app.gone for a removed record', shop(5), {}, [`app.gone ${APP}`]],
    ['nothing if the previous view is unknown', { view: undefined }, shop(5), []],
    ['nothing if the current view is unknown', shop(5), { view: undefined }, []],
  ])('report %s', (_, before, after, expected) => {
    expect(eventsBetween(before, after)).toEqual(expected);
  });

  it('include the previous and the current nodes', () => {
    const after = shop(6, { master: 'node2', slave: 'node1', commit: 'abc', deploy_id: 'd2' });
    expect(diffObservations(observation(shop(5)), observation(after))).toMatchObject([
      {
        text: `${APP} was deployed on node2, with node1 as its replica. It previously ran on node1.`,
        details: {
          generation: '6',
          master: 'node2',
          slave: 'node1',
          commit: 'abc',
          deployId: 'd2',
          fromMaster: 'node1',
          fromSlave: 'node2',
        },
      },
    ]);
  });

  it('report app.takeover if the master changes while the previous one is lost', () => {
    const members = [member('node1', 'failed'), member('node2'), member('node3')];
    const after = { members, ...shop(6, { master: 'node2', slave: null }) };
    expect(eventsBetween({ ...shop(5), members }, after)).toEqual([`app.takeover ${APP} node2`]);
    expect(eventsBetween({ ...shop(5), members }, shop(6, { master: 'node2' }))).toEqual([
      'node.back node1',
      `app.takeover ${APP} node2`,
    ]);
  });
});

it('reports when maintenance starts and ends', () => {
  const on = { view: viewOf({}, [APP]) };
  expect(eventsBetween({}, on)).toEqual([`maintenance.on ${APP}`]);
  expect(eventsBetween(on, {})).toEqual([`maintenance.off ${APP}`]);
});

it('reports when Consul is lost and back, for the observing node', () => {
  expect(eventsBetween({}, { isConsulReachable: false })).toEqual(['consul.lost node1']);
  expect(eventsBetween({ isConsulReachable: false }, {})).toEqual(['consul.back node1']);
});

describe('a quarantine', () => {
  const quarantinedOn = (part: string, ...names: string[]) => ({
    nodes: ['node1', 'node2', 'node3'].map((name) =>
      node(name, { quarantines: names.includes(name) ? [{ app: APP, part, error: 'no' }] : [] }),
    ),
  });

  it('is reported for each node', () => {
    expect(eventsBetween({}, quarantinedOn('caddy', 'node1', 'node2'))).toEqual([
      `quarantine.begun ${APP} node1`,
      `quarantine.begun ${APP} node2`,
    ]);
    expect(eventsBetween(quarantinedOn('caddy', 'node1', 'node2'), quarantinedOn('caddy', 'node2'))).toEqual([
      `quarantine.ended ${APP} node1`,
    ]);
  });

  it.each(['record', 'swarm'])('is reported once for all nodes if the unreadable part is "%s"', (part) => {
    expect(eventsBetween({}, quarantinedOn(part, 'node1'))).toEqual([`quarantine.begun ${APP}`]);
    expect(
      eventsBetween(quarantinedOn(part, 'node1'), quarantinedOn(part, 'node1', 'node2', 'node3')),
    ).toEqual([]);
    expect(eventsBetween(quarantinedOn(part, 'node1', 'node2'), quarantinedOn(part, 'node2'))).toEqual([]);
    expect(eventsBetween(quarantinedOn(part, 'node2'), {})).toEqual([`quarantine.ended ${APP}`]);
  });

  it("is not reported for a node's first status report", () => {
    const unknown = { nodes: [node('node1'), node('node2', { generation: undefined }), node('node3')] };
    expect(eventsBetween(unknown, quarantinedOn('caddy', 'node2'))).toEqual([]);
  });
});

describe('replication events', () => {
  const replica = (
    state: ObservedReplica['state'],
    more: Partial<ObservedReplica> = {},
  ): { replicas: ObservedReplica[] } => ({
    replicas: [{ app: APP, volume: 'v', master: 'node1', slave: 'node2', text: 'oh', state, ...more }],
  });

  it.each<[ObservedReplica['state'] | undefined, ObservedReplica['state'], string[]]>([
    ['well', 'well', []],
    ['well', 'failed', ['replication.failed']],
    ['well', 'late', ['replication.late']],
    ['failed', 'late', ['replication.late']],
    ['late', 'late', []],
    ['late', 'well', ['replication.well']],
    ['late', 'unknown', []],
    [undefined, 'well', []],
    [undefined, 'failed', ['replication.failed']],
  ])('match the change from %s to %s', (before, after, kinds) => {
    const found = eventsBetween(before ? replica(before) : {}, replica(after));
    expect(found).toEqual(kinds.map((kind) => `${kind} ${APP} node1`));
  });

  it('use the last reported state while the master does not report', () => {
    const late = observation(replica('late'));
    const between = fillFromPrevious(late, observation(replica('unknown')));
    expect(diffObservations(between, observation(replica('late')))).toEqual([]);
    expect(diffObservations(between, observation(replica('well')))).toMatchObject([
      { kind: 'replication.well' },
    ]);
  });

  it('treat a replica on another slave as a new replica', () => {
    expect(eventsBetween(replica('late'), replica('well', { slave: 'node3' }))).toEqual([]);
  });
});

it('reports diverged data once', () => {
  const withDiverged = (...diverged: string[]) => ({
    nodes: [node('node1', { volumes: [{ app: APP, volume: 'v', diverged }] })],
  });
  expect(eventsBetween(withDiverged(), withDiverged('v@1@+diverged'))).toEqual([
    `data.diverged ${APP} node1`,
  ]);
  expect(eventsBetween(withDiverged('v@1@+diverged'), withDiverged('v@1@+diverged'))).toEqual([]);
});
