import { describe, expect, it } from 'vitest';
import { localServiceStates } from '../../../../src/cluster/services.ts';
import { readApp } from '../../../../src/cluster/view.ts';
import type { ContainerStatus } from '../../../../src/generated/covey/v1/ContainerStatus.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { identities, statusFrom } from '../../../support/status.ts';

const fields = {
  repo_url: 'r',
  branch: 'b',
  master: 'n1',
  slave: 'n2',
  ct: { web: 'shop-web-1', db: 'shop-db-1' },
  caddyfile: 'https://shop.lab {\n  reverse_proxy shop-web-1:80\n}',
};
const balanced = { nodes: ['n1', 'n3'], services: ['web'], hosts: ['shop.lab'] };
const web: ContainerStatus = {
  app: 'shop',
  service: 'web',
  name: 'shop-web-1',
  state: 'running',
  health: '',
  down: false,
  oneOff: false,
};
const db = { ...web, service: 'db', name: 'shop-db-1' };
/** A container that has exited with status 0 and that Docker will not restart. */
const done = { state: 'exited' };
const killed = { state: 'exited', down: true };

/** Returns the problems of a cluster in which the app's master has these containers. */
async function problems(containers: ContainerStatus[], overrides: object = {}) {
  const nodes = ['n1', 'n2'].map((name) => ({
    name,
    reachable: true,
    containers: name === 'n1' ? containers : [],
  }));
  const records = { shop: JSON.stringify({ ...fields, ...overrides }) };
  return identities((await statusFrom(fakeMemory({ nodes, records }))).details);
}

describe("a service on an app's master", () => {
  it.each<[string, ContainerStatus[], string[]]>([
    ['is running', [web, db], []],
    ['has crashed', [web, { ...db, ...killed }], ['service-down shop n1 db']],
    ['was created but never started', [web, { ...db, state: 'created' }], ['service-down shop n1 db']],
    ['has no container', [web], ['service-down shop n1 db']],
    ['has only a container of another app', [web, { ...db, app: 'blog' }], ['service-down shop n1 db']],
    ['is a completed one-shot task', [web, { ...db, ...done }], []],
    [
      'has exited with status 0 although sites send requests to it',
      [{ ...web, ...done }, db],
      ['service-down shop n1 web'],
    ],
    [
      'has only a one-off container',
      [web, { ...db, name: 'shop-db-run-1', oneOff: true }],
      ['service-down shop n1 db'],
    ],
    ['runs next to a failed one-off container', [web, db, { ...db, ...killed, oneOff: true }], []],
    // A failing container is a problem itself, so the service is not reported again.
    ['keeps restarting', [web, { ...db, state: 'restarting' }], ['container-failing shop n1 shop-db-1']],
    ['has crashed and nothing else of the app runs', [{ ...db, ...killed }], ['app-not-running shop n1']],
    [
      'has only a one-off container and nothing else of the app runs',
      [{ ...db, oneOff: true }],
      ['app-not-running shop n1'],
    ],
  ])('has the expected problems if it %s', async (_, containers, expected) => {
    expect(await problems(containers)).toEqual(expected);
  });

  it('is not reported as missing if the record has no container for it', async () => {
    expect(await problems([web], { ct: { web: 'shop-web-1' } })).toEqual([]);
  });
});

describe('the local service states', () => {
  const apps = (overrides: object = {}) => [readApp('shop', JSON.stringify({ ...fields, ...overrides }), 1)];
  const statesOn = (node: string, containers: ContainerStatus[], overrides: object = {}) =>
    localServiceStates(node, apps(overrides), containers).map(({ service, runs }) => `${service} ${runs}`);

  it('cover all services on the master, and only the balanced ones on an additional node', () => {
    expect(statesOn('n1', [web, db])).toEqual(['web true', 'db true']);
    expect(statesOn('n2', [])).toEqual([]);
    expect(statesOn('n3', [], { balanced })).toEqual(['web false']);
    expect(localServiceStates('n1', [readApp('shop', '{', 1)], [])).toEqual([]);
  });

  it.each<[string, ContainerStatus[], boolean]>([
    ['has no container as not running', [web], false],
    ['has crashed as not running', [web, { ...db, ...killed }], false],
    ['has completed its task as running', [web, { ...db, ...done }], true],
    // These states have their own alert, so the service counts as running.
    ['is unhealthy as running', [web, { ...db, health: 'unhealthy' }], true],
    ['is restarting as running', [web, { ...db, state: 'restarting' }], true],
    ['is starting as running', [web, { ...db, health: 'starting' }], true],
  ])('report a service that %s', (_, containers, runs) => {
    expect(statesOn('n1', containers)).toEqual(['web true', `db ${runs}`]);
  });
});
