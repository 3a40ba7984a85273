import { describe, expect, it } from 'vitest';
import type { ContainerStatus } from '../../../../../src/generated/covey/v1/ContainerStatus.ts';
import { diffObservations } from '../../../../../src/handlers/events/detect/diff.ts';
import { fillFromPrevious } from '../../../../../src/handlers/events/detect/observation.ts';
import { APP, container, node, observation } from './observations.ts';

const on2 = (...containers: ContainerStatus[]) =>
  observation({ nodes: [node('node1'), node('node2', { containers })] });
const kinds = (before: ContainerStatus[], after: ContainerStatus[]) =>
  diffObservations(on2(...before), on2(...after)).map(({ kind }) => kind);

describe('container events', () => {
  it.each<[string, ContainerStatus[], ContainerStatus[], string[]]>([
    ['none if a container keeps running', [container()], [container()], []],
    ['started if a running container appears', [], [container()], ['container.started']],
    ['none if a container is only created', [], [container({ state: 'created' })], []],
    [
      'started if a stopped container starts',
      [container({ state: 'exited' })],
      [container()],
      ['container.started'],
    ],
    ['died if a container exits', [container()], [container({ state: 'exited' })], ['container.died']],
    ['died if a running container is removed', [container()], [], ['container.died']],
    ['none if a stopped container is removed', [container({ state: 'exited' })], [], []],
    [
      'restarted if the restart count increases',
      [container()],
      [container({ restarts: 1 })],
      ['container.restarted'],
    ],
    [
      'restarted if a container waits for its restart',
      [container()],
      [container({ state: 'restarting', restarts: 1 })],
      ['container.restarted'],
    ],
    [
      'none if a reported restart completes',
      [container({ state: 'restarting', restarts: 1 })],
      [container({ restarts: 1 })],
      [],
    ],
    [
      'started if a new container replaces one with the same name',
      [container({ restarts: 3 })],
      [container()],
      ['container.started'],
    ],
    [
      'died if Docker stops restarting a container',
      [container({ state: 'restarting', restarts: 5 })],
      [container({ state: 'exited', restarts: 5 })],
      ['container.died'],
    ],
    [
      'unhealthy if a healthy container becomes unhealthy',
      [container({ health: 'healthy' })],
      [container({ health: 'unhealthy' })],
      ['container.unhealthy'],
    ],
    [
      'healthy if an unhealthy container recovers',
      [container({ health: 'unhealthy' })],
      [container({ health: 'healthy' })],
      ['container.healthy'],
    ],
    [
      'healthy if a starting container becomes healthy',
      [container({ health: 'starting' })],
      [container({ health: 'healthy' })],
      ['container.healthy'],
    ],
    [
      'only died if a container exits and becomes unhealthy at once',
      [container({ health: 'healthy' })],
      [container({ state: 'exited', health: 'unhealthy' })],
      ['container.died'],
    ],
  ])('%s', (_, before, after, expected) => {
    expect(kinds(before, after)).toEqual(expected);
  });

  it('name the app, node, container and service', () => {
    expect(diffObservations(on2(container()), on2(container({ state: 'exited' })))).toMatchObject([
      {
        kind: 'container.died',
        app: APP,
        node: 'node2',
        text: `Container shop-web-1 of ${APP} is no longer running on node2 (exited).`,
        details: { container: 'shop-web-1', service: 'web', state: 'exited' },
      },
    ]);
  });
});

describe('a restarted peer', () => {
  const before = on2(container());
  const unreported = observation({
    nodes: [node('node1'), node('node2', { generation: undefined, reachable: false, version: '' })],
  });

  it('causes no events, and its first report is compared with the state before the restart', () => {
    const between = fillFromPrevious(before, unreported);
    expect(diffObservations(before, between)).toEqual([]);
    expect(diffObservations(between, before)).toEqual([]);
    expect(diffObservations(between, on2()).map(({ kind }) => kind)).toEqual(['container.died']);
  });

  it('causes no events with its first report if its earlier state is unknown', () => {
    expect(diffObservations(unreported, before)).toEqual([]);
    expect(diffObservations(observation({ nodes: [node('node1')] }), before)).toEqual([]);
  });
});
