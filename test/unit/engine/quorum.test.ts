import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../src/app/record.ts';
import type { Release } from '../../../src/app/release.ts';
import type { Survey } from '../../../src/engine/actions/survey.ts';
import { planDeploy } from '../../../src/engine/planner/deploy.ts';
import type { DeployInput } from '../../../src/engine/planner/deploy-input.ts';
import { aWarning } from '../../support/warnings.ts';

type Role = 'leader' | 'replica' | undefined;

/** Of a node whose member says that; undefined: it is not well. */
const survey = (role: Role): Survey => ({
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

/** @param roles those of n1, which is the master, n2 and n3, as far as they answer */
function plan(roles: [Role, ...Role[]], more: Partial<DeployInput> = {}) {
  const further = roles.slice(1).map((role, at) => [`n${at + 2}`, survey(role)]);
  return planDeploy({
    coordinator: 'n1',
    folder: '/deploy/db-new',
    root: '/deploy',
    record: record('new'),
    identity: { name: 'db', project: 'db', repoUrl: 'u', branch: 'b' },
    existing: { name: 'db', record: record('old'), index: 5 },
    release: { commit: 'new', volumes: [], warnings: [], hasUpdateScript: false } as unknown as Release,
    survey: survey(roles[0]),
    oldSurvey: undefined,
    further: Object.fromEntries(further),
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

describe('members that decide by majority', () => {
  it.each<[string, [Role, Role, Role], string]>([
    ['the master, if that leads', ['leader', 'replica', 'replica'], 'n2 n3 n1'],
    ['another one that leads', ['replica', 'leader', 'replica'], 'n3 n1 n2'],
    ['the one that leads; first comes who is not well', ['replica', 'leader', undefined], 'n3 n1 n2'],
    [
      'the one that leads, and the master is first if it is not well',
      [undefined, 'replica', 'leader'],
      'n1 n2 n3',
    ],
  ])('change one after the other, last %s', (_, roles, order) => {
    const started = plan(roles).steps.filter(({ action }) => action.kind === 'start');
    expect(started.map(({ node }) => node).join(' ')).toBe(order);
  });

  it('are told to each node that gets the release', () => {
    const builds = plan(['leader', 'replica', 'replica']).steps.filter(
      ({ action }) => action.kind === 'build',
    );
    const members = { services: ['db'], nodes: ['n1', 'n2', 'n3'] };
    expect(builds).toHaveLength(3);
    for (const { action } of builds) expect(action).toMatchObject({ members });
  });

  it('are never away two at once, also where the app gets another master', () => {
    const { steps, warnings } = plan(['leader', 'replica', 'replica'], {
      record: record('new', 'n2'),
      survey: survey('replica'),
      oldSurvey: survey('leader'),
      further: { n1: survey('leader'), n2: survey('replica'), n3: survey('replica') },
    });
    const away = new Set<string>();
    const stopped: string[] = [];
    for (const { node, action } of steps) {
      if (action.kind === 'stop') stopped.push([...away.add(node)].join(' '));
      if (action.kind === 'health') away.delete(node);
    }
    expect(stopped).toEqual(['n3', 'n2', 'n1']);
    expect([...away]).toEqual(['n1']);
    expect(warnings).toEqual([aWarning('node-skipped', { node: 'n1' })]);
  });

  it('do not change while one of them is on a node that does not answer', () => {
    expect(() => plan(['leader', 'replica'])).toThrow(
      expect.objectContaining({
        code: 'refused',
        message: expect.stringMatching(/^Cannot reach the quorum member of .* on n3\./),
      }),
    );
  });

  it('change all the same where the master is lost', () => {
    expect(plan(['leader', 'replica'], { data: { from: 'replicas' } }).steps).not.toEqual([]);
  });
});
