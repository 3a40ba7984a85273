import { describe, expect, it } from 'vitest';
import { type AppRecord, parseRecord } from '../../../../src/app/record.ts';
import type { Release } from '../../../../src/app/release.ts';
import type { NodeSurvey } from '../../../../src/engine/actions/survey.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import type { DeployInput } from '../../../../src/engine/planner/deploy-input.ts';
import { aWarning } from '../../../support/warnings.ts';

const survey = (more: Partial<NodeSurvey> = {}): NodeSurvey => ({
  volumes: [],
  images: { web: 'sha256:old' },
  running: true,
  replicas: {},
  holds: true,
  containers: [],
  creates: false,
  answers: { http: true, https: true },
  ...more,
});

interface Placement {
  master?: string;
  slave?: string | null;
  nodes?: string[] | null;
  domains?: string[];
  /** The per-node volumes. */
  own?: string[];
}

function record(
  deployId: string,
  { master = 'n1', slave = null, nodes, domains, own }: Placement,
): AppRecord {
  return parseRecord(
    'shop',
    JSON.stringify({
      repo_url: 'u',
      branch: 'b',
      master,
      slave,
      deploy_id: deployId,
      commit: 'c',
      domains: domains ?? ['a.example.com'],
      caddyfile: 'http://a.example.com {\n\treverse_proxy shop-web-1:80\n}\n',
      ct: { web: 'shop-web-1', db: 'shop-db-1' },
      balanced: nodes ? { nodes, services: ['web'], hosts: ['a.example.com'], volumes: own } : null,
    }),
  );
}

function plan(before: Placement | undefined, after: Placement, more: Partial<DeployInput> = {}) {
  const volume = (full: string, replicated: boolean) => ({
    short: full,
    full,
    driver: 'd',
    replicated,
    labels: {},
  });
  const old = before && record('old', before);
  return planDeploy({
    coordinator: 'n4',
    identity: { name: 'shop', project: 'shop', repoUrl: 'u', branch: 'b' },
    releaseDir: '/deploy/shop-new',
    root: '/deploy',
    existing: old && { name: 'shop', record: old, index: 5 },
    record: record('new', after),
    release: {
      commit: 'new123456789',
      containers: {},
      checkUrls: [],
      serviceJson: '',
      beside: false,
      hasUpdateScript: false,
      volumes: [volume('shop_cache', false), volume('shop_data', true)],
      warnings: [] as string[],
    } as unknown as Release,
    survey: survey(),
    oldSurvey: before?.master && before.master !== after.master ? survey() : undefined,
    update: false,
    insecure: false,
    inMaintenance: false,
    releases: [],
    live: ['n1', 'n2', 'n3', 'n4'],
    additionalSurveys: { n2: survey(), n3: survey() },
    images: null,
    data: { from: 'volumes' },
    now: 0,
    ...more,
  });
}

const ids = (...args: Parameters<typeof plan>) =>
  plan(...args).steps.map(({ id, afterCommit }) => (afterCommit ? `(${id})` : id));

describe('a deploy to several nodes', () => {
  it('starts a new app on all nodes before the commit', () => {
    expect(ids(undefined, { nodes: ['n1', 'n2', 'n3'] })).toEqual([
      ...['build@n1', 'check@n1', 'fetch@n2', 'build@n2', 'fetch@n3', 'build@n3'],
      ...['start@n2', 'health@n2', 'start@n3', 'health@n3'],
      ...['start@n1', 'health@n1', 'register@n1', 'commit@n4', '(acknowledge@n4)'],
    ]);
  });

  it('updates the nodes one at a time without holding requests', () => {
    expect(ids({ nodes: ['n1', 'n2', 'n3'] }, { nodes: ['n1', 'n2', 'n3'] })).toEqual([
      ...['build@n1', 'check@n1', 'fetch@n2', 'build@n2', 'fetch@n3', 'build@n3'],
      ...['balance-out@n2', 'stop@n2', 'start@n2', 'health@n2', 'balance-in@n2'],
      ...['balance-out@n3', 'stop@n3', 'start@n3', 'health@n3', 'balance-in@n3'],
      ...['balance-out@n1', 'stop@n1', 'start@n1', 'health@n1', 'register@n1', 'balance-in@n1'],
      ...['commit@n4', '(acknowledge@n4)', '(clear@n1)', '(clear@n2)', '(clear@n3)'],
    ]);
  });

  it('runs only the balanced services on the additional nodes', () => {
    const { steps } = plan({ nodes: ['n1', 'n2'] }, { nodes: ['n1', 'n2'] });
    const actions = Object.fromEntries(steps.map(({ id, action }) => [id, action]));
    expect(actions['fetch@n2']).toMatchObject({
      folder: '/deploy/shop-new',
      commit: 'new123456789',
      from: 'n1',
    });
    expect(actions['build@n2']).toMatchObject({ services: ['web'], images: { web: 'sha256:old' } });
    expect(actions['stop@n2']).toMatchObject({
      folder: '/deploy/shop-old',
      services: ['web'],
      running: true,
    });
    // The undo on an additional node must not remove the replicated volume.
    expect(actions['start@n2']).toMatchObject({ services: ['web'], newVolumes: ['shop_cache'] });
    expect(actions['health@n2']).toMatchObject({
      sites: [{ container: 'shop-web-1', port: 80, http: true }],
    });
    expect(actions['balance-in@n2']).toMatchObject({ in: true, index: 5 });
    expect(actions['clear@n2']).toMatchObject({ folder: '/deploy/shop-new', everything: false, volumes: [] });
    expect(actions['start@n1']).not.toHaveProperty('services');
  });

  it.each<[string, Placement]>([
    ['not all sites run on several nodes', { domains: ['a.example.com', 'b.example.com'] }],
    ['the previous release ran on the master only', { nodes: null }],
  ])('holds requests while the master is updated if %s', (_label, before) => {
    const steps = ids({ nodes: ['n1', 'n2'], ...before }, { nodes: ['n1', 'n2'] });
    expect(steps).toContain('hold@n1');
    expect(steps).not.toContain('balance-out@n1');
    expect(steps.indexOf('health@n2')).toBeLessThan(steps.indexOf('hold@n1'));
  });

  it('holds requests if no other node is running or reachable', () => {
    const additionalSurveys = { n2: survey({ running: false }) };
    expect(ids({ nodes: ['n1', 'n2'] }, { nodes: ['n1', 'n2'] }, { additionalSurveys })).toContain('hold@n1');
    expect(ids({ nodes: ['n1', 'n2'] }, { nodes: ['n1', 'n2'] }, { additionalSurveys: {} })).toContain(
      'hold@n1',
    );
  });

  it.each<[string, NodeSurvey['answers']]>([
    ['is missing certificates', { http: true, https: false }],
    ['does not serve the sites', { http: false, https: false }],
    ['is too old to report whether it serves the sites', undefined],
  ])('holds requests if the only other node %s', (_label, answers) => {
    const additionalSurveys = { n2: survey({ answers }) };
    const steps = ids({ nodes: ['n1', 'n2'] }, { nodes: ['n1', 'n2'] }, { additionalSurveys });
    expect(steps).toContain('hold@n1');
    expect(steps).not.toContain('balance-out@n1');
    expect(steps.indexOf('balance-in@n2')).toBeLessThan(steps.indexOf('hold@n1'));
  });

  it.each<[string, Partial<NodeSurvey>]>([
    ['runs no containers', { running: false, answers: { http: false, https: false } }],
    ['is in a crash loop', { running: true, answers: { http: false, https: false } }],
  ])('updates a master that %s first, while the other nodes keep serving', (_label, master) => {
    const nodes = { nodes: ['n1', 'n2', 'n3'] };
    expect(ids(nodes, { nodes: ['n1', 'n2'] }, { survey: survey(master) })).toEqual([
      ...['build@n1', 'check@n1', 'fetch@n2', 'build@n2'],
      ...['balance-out@n1', 'stop@n1', 'start@n1', 'health@n1', 'register@n1', 'balance-in@n1'],
      ...['balance-out@n2', 'stop@n2', 'start@n2', 'health@n2', 'balance-in@n2'],
      ...['balance-out@n3', 'commit@n4', '(acknowledge@n4)', '(clear@n1)', '(clear@n2)', '(clear@n3)'],
    ]);
  });

  it('updates a crashing master first, and holds requests if some sites run only there', () => {
    const before = { nodes: ['n1', 'n2'], domains: ['a.example.com', 'b.example.com'] };
    const crashing = survey({ answers: { http: false, https: false } });
    const steps = ids(before, { nodes: ['n1', 'n2'] }, { survey: crashing });
    expect(steps).not.toContain('balance-out@n1');
    expect(steps.indexOf('hold@n1')).toBeLessThan(steps.indexOf('start@n1'));
    expect(steps.indexOf('health@n1')).toBeLessThan(steps.indexOf('balance-out@n2'));
  });

  it('brings the new master up before it updates the other nodes if the old master is not running', () => {
    const before = { master: 'n1', nodes: ['n1', 'n2', 'n3'] };
    const after = { master: 'n2', nodes: ['n2', 'n1', 'n3'] };
    const dead = survey({ running: false });
    const steps = ids(before, after, { oldSurvey: dead });
    expect(steps.indexOf('balance-in@n2')).toBeLessThan(steps.indexOf('balance-out@n3'));
    expect(steps.indexOf('balance-out@n3')).toBeLessThan(steps.indexOf('commit@n4'));
  });

  it('updates the additional nodes first if the app runs on no node', () => {
    const down = survey({ running: false });
    const steps = ids(
      { nodes: ['n1', 'n2'] },
      { nodes: ['n1', 'n2'] },
      { survey: down, additionalSurveys: { n2: down } },
    );
    expect(steps.indexOf('start@n2')).toBeLessThan(steps.indexOf('start@n1'));
  });

  it('warns about a slow stop only if no other node serves the sites', () => {
    const nodes = { nodes: ['n1', 'n2'] };
    const warned = (answers: NodeSurvey['answers']) =>
      plan(nodes, nodes, { survey: survey({ slowStop: 50 }), additionalSurveys: { n2: survey({ answers }) } })
        .warnings;
    expect(warned({ http: true, https: true })).toEqual([]);
    expect(warned({ http: false, https: false })).toEqual([
      aWarning('slow-stop', { message: expect.stringContaining('60 s to stop') }),
    ]);
  });

  it('skips an unreachable node with a warning', () => {
    const { steps, warnings } = plan(
      { nodes: ['n1', 'n2', 'n3'] },
      { nodes: ['n1', 'n2', 'n3'] },
      { additionalSurveys: { n2: survey() } },
    );
    expect(steps.filter(({ node }) => node === 'n3')).toEqual([]);
    expect(warnings).toEqual([
      aWarning('node-skipped', { node: 'n3', message: expect.stringContaining('starts web ') }),
    ]);
  });

  it('routes requests away from a removed node before the commit, and cleans it up afterwards', () => {
    const steps = ids({ nodes: ['n1', 'n2', 'n3'] }, { nodes: ['n1', 'n2'] });
    expect(steps.slice(steps.indexOf('balance-in@n1'))).toEqual([
      ...['balance-in@n1', 'balance-out@n3', 'commit@n4', '(acknowledge@n4)'],
      ...['(clear@n1)', '(clear@n2)', '(clear@n3)'],
    ]);
    const last = plan({ nodes: ['n1', 'n2', 'n3'] }, { nodes: ['n1', 'n2'] }).steps.at(-1);
    expect(last?.action).toMatchObject({ everything: true, folder: '' });
  });

  it('keeps the per-node volumes, except on a node that no longer has a role', () => {
    const own = ['shop_rows'];
    const before = { nodes: ['n1', 'n2', 'n3'], own };
    const { steps } = plan(before, { master: 'n2', nodes: ['n2', 'n1'], own });
    const cleared = steps.flatMap(({ node, action }) => (action.kind === 'clear' ? [[node, action]] : []));
    expect(Object.fromEntries(cleared)).toMatchObject({
      n1: { everything: true, spared: own },
      n2: { spared: own },
      n3: { everything: true, volumes: own },
    });
  });

  it('removes the app from the additional nodes if the label is removed', () => {
    const steps = ids({ nodes: ['n1', 'n2'] }, { nodes: null });
    expect(steps).toContain('hold@n1');
    expect(steps.slice(-5)).toEqual([
      ...['balance-out@n2', 'commit@n4', '(acknowledge@n4)', '(clear@n1)', '(clear@n2)'],
    ]);
  });

  it('moves to a node that already runs the services by stopping them first, and skips the old master', () => {
    const before = { master: 'n1', nodes: ['n1', 'n2', 'n3'] };
    const after = { master: 'n2', nodes: ['n2', 'n1', 'n3'] };
    expect(ids(before, after)).toEqual([
      ...['build@n2', 'check@n2', 'fetch@n3', 'build@n3'],
      ...['balance-out@n3', 'stop@n3', 'start@n3', 'health@n3', 'balance-in@n3'],
      ...['certificates@n2', 'balance-out@n1', 'balance-out@n2', 'stop@n2', 'stop@n1', 'register@n1'],
      ...['start@n2', 'health@n2', 'register@n2', 'balance-in@n2'],
      ...['commit@n4', '(acknowledge@n4)', '(clear@n2)', '(clear@n1)', '(clear@n3)'],
    ]);
    expect(plan(before, after).warnings.at(-1)).toEqual(aWarning('node-skipped', { node: 'n1' }));
    const cleared = plan(before, after).steps.find(({ id }) => id === 'clear@n1');
    expect(cleared?.action).toMatchObject({ everything: true, folder: '/deploy/shop-new' });
  });

  it('keeps the containers of a slave that becomes an additional node', () => {
    const { steps } = plan({ slave: 'n2' }, { nodes: ['n1', 'n2'] });
    expect(steps.find(({ id }) => id === 'clear@n2')?.action).toMatchObject({ everything: false });
  });

  it.each<[string, Placement, Placement]>([
    ['stays an additional node', { nodes: ['n1', 'n2'] }, { nodes: ['n1', 'n2'] }],
    [
      'stays an additional node and the replica',
      { slave: 'n2', nodes: ['n1', 'n2'] },
      { slave: 'n2', nodes: ['n1', 'n2'] },
    ],
    ['becomes the replica instead', { nodes: ['n1', 'n2'] }, { slave: 'n2', nodes: null }],
    ['loses its role', { nodes: ['n1', 'n2'] }, { nodes: null }],
  ])(
    'keeps earlier release directories only on nodes that keep the release: a node that %s',
    (_label, before, after) => {
      const cleared = plan(before, after).steps.flatMap(({ action }) =>
        action.kind === 'clear' ? [[action.folder, action.past]] : [],
      );
      const isRemoved = after.nodes === null && !after.slave;
      expect(cleared).toEqual([
        ['/deploy/shop-new', ['shop-old']],
        isRemoved ? ['', []] : ['/deploy/shop-new', ['shop-old']],
      ]);
    },
  );

  it('fetches the release only once on a slave that is also an additional node', () => {
    const fetches = ids(undefined, { slave: 'n2', nodes: ['n1', 'n2'] }).filter((id) => id === 'fetch@n2');
    expect(fetches).toHaveLength(1);
  });
});
