import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../src/app/record.ts';
import type { Release } from '../../../src/app/release.ts';
import type { NodeSurvey } from '../../../src/engine/actions/survey.ts';
import { planDeploy } from '../../../src/engine/planner/deploy.ts';
import type { DeployInput } from '../../../src/engine/planner/deploy-input.ts';
import { aWarning } from '../../support/warnings.ts';

type Role = 'leader' | 'replica' | undefined;

/** The survey of a node whose member reports this role. An undefined role means unhealthy. */
const survey = (role: Role): NodeSurvey => ({
  volumes: ['db_data'],
  images: {},
  running: true,
  replicas: {},
  holds: true,
  creates: false,
  answers: { http: true, https: true },
  containers: [{ id: 'c', service: 'db', name: 'db-db-1', image: 'i', spare: false, lasting: false, role }],
});

const record = (deployId: string, master = 'n1') =>
  parseRecord(
    'db',
    JSON.stringify({
      repo_url: 'u',
      branch: 'b',
      master,
      slave: null,
      deploy_id: deployId,
      commit: 'c',
      ct: { db: 'db-db-1' },
      balanced: {
        nodes: [...new Set([master, 'n1', 'n2', 'n3'])],
        services: ['db'],
        hosts: [],
        quorum: ['db'],
        volumes: ['db_data'],
      },
    }),
  );

/** @param roles the roles of n1 (the master), n2 and n3. A node that is left out is unreachable. */
function plan(roles: [Role, ...Role[]], more: Partial<DeployInput> = {}) {
  const additionalSurveys = roles.slice(1).map((role, at) => [`n${at + 2}`, survey(role)]);
  return planDeploy({
    coordinator: 'n1',
    releaseDir: '/deploy/db-new',
    root: '/deploy',
    record: record('new'),
    identity: { name: 'db', project: 'db', repoUrl: 'u', branch: 'b' },
    existing: { name: 'db', record: record('old'), index: 5 },
    release: { commit: 'new', volumes: [], warnings: [], hasUpdateScript: false } as unknown as Release,
    survey: survey(roles[0]),
    oldSurvey: undefined,
    additionalSurveys: Object.fromEntries(additionalSurveys),
    update: false,
    insecure: false,
    inMaintenance: false,
    releases: [],
    live: ['n1', 'n2', 'n3'],
    images: null,
    data: { from: 'volumes' },
    now: 0,
    ...more,
  });
}

describe('quorum members', () => {
  it.each<[string, [Role, Role, Role], string]>([
    ['the master is the leader', ['leader', 'replica', 'replica'], 'n2 n3 n1'],
    ['another node is the leader', ['replica', 'leader', 'replica'], 'n3 n1 n2'],
    ['an unhealthy member goes first', ['replica', 'leader', undefined], 'n3 n1 n2'],
    ['an unhealthy master goes first', [undefined, 'replica', 'leader'], 'n1 n2 n3'],
  ])('are updated one at a time, with the leader last: %s', (_, roles, order) => {
    const started = plan(roles).steps.filter(({ action }) => action.kind === 'start');
    expect(started.map(({ node }) => node).join(' ')).toBe(order);
  });

  it('are passed to the build step of every node', () => {
    const builds = plan(['leader', 'replica', 'replica']).steps.filter(
      ({ action }) => action.kind === 'build',
    );
    const members = { services: ['db'], nodes: ['n1', 'n2', 'n3'] };
    expect(builds).toHaveLength(3);
    for (const { action } of builds) expect(action).toMatchObject({ members });
  });

  it('are never stopped two at a time, even if the master changes', () => {
    const { steps, warnings } = plan(['leader', 'replica', 'replica'], {
      record: record('new', 'n2'),
      survey: survey('replica'),
      oldSurvey: survey('leader'),
      additionalSurveys: { n1: survey('leader'), n2: survey('replica'), n3: survey('replica') },
    });
    const down = new Set<string>();
    const stopped: string[] = [];
    for (const { node, action } of steps) {
      if (action.kind === 'stop') stopped.push([...down.add(node)].join(' '));
      if (action.kind === 'health') down.delete(node);
    }
    expect(stopped).toEqual(['n3', 'n2', 'n1']);
    expect([...down]).toEqual(['n1']);
    expect(warnings).toEqual([aWarning('node-skipped', { node: 'n1' })]);
  });

  it('are not updated while one of them is unreachable', () => {
    expect(() => plan(['leader', 'replica'])).toThrow(
      expect.objectContaining({
        code: 'refused',
        message: expect.stringMatching(/^Cannot reach the quorum member of .* on n3\./),
      }),
    );
  });

  it('are updated in a failover even if one of them is unreachable', () => {
    expect(plan(['leader', 'replica'], { data: { from: 'replicas' } }).steps).not.toEqual([]);
  });
});
