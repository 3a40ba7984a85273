import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { commonVolumes } from '../../../../src/app/definition/common-volumes.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import { actionSchema } from '../../../../src/engine/actions/table.ts';
import type { Plan } from '../../../../src/engine/plan.ts';
import { type MigrateInput, planMigrate } from '../../../../src/engine/planner/migrate.ts';
import { createdSnapshotsOf } from '../../../../src/engine/runner.ts';
import { aWarning } from '../../../support/warnings.ts';

const SOURCE = 'shop_prod.ddb14';
const TARGET = 'shop_qualif.ddb14';

interface Options {
  source?: object;
  target?: object;
  volumes?: string[];
  ofSource?: string[];
  nonmigrable?: string[];
  present?: string[];
  update?: boolean;
  scripts?: boolean;
  inMaintenance?: boolean;
  live?: string[];
}

const existing = (name: string, branch: string, volumes: string[], more: object) => {
  const record = { repo_url: 'https://h/shop.git', branch, deploy_id: 'id', volumes, ...more };
  return { name, index: 5, record: parseRecord(name, JSON.stringify(record)) };
};

function input(given: Options = {}): MigrateInput {
  const { volumes = ['db', 'files', 'conf'], ofSource = ['db', 'files', 'logs'], nonmigrable = [] } = given;
  const release = (project: string, names: string[], own: string[]) => ({
    volumes: names.map((short) => ({
      short,
      full: `${project}_${short}`,
      driver: 'ours',
      replicated: true,
      labels: own.includes(short) ? { 'com.github.mlfmonde.cluster.nonmigrable': 'true' } : ({} as never),
    })),
  });
  const full = (project: string, names: string[]) => names.map((name) => `${project}_${name}`);
  return {
    coordinator: 'n9',
    root: '/deploy',
    project: 'qualif',
    existing: existing(TARGET, 'qualif', full('qualif', volumes), {
      master: 'n2',
      slave: 'n3',
      ...given.target,
    }),
    survey: {
      volumes: full('qualif', given.present ?? volumes),
      images: { web: 'sha256:1' },
      running: true,
      replicas: {},
      containers: [],
      holds: true,
      creates: true,
    },
    requestId: 'r1',
    source: existing(SOURCE, 'prod', full('prod', ofSource), { master: 'n1', slave: null, ...given.source }),
    release: { hasPostMigrateScript: given.scripts ?? true, hasUpdateScript: given.scripts ?? true },
    common: commonVolumes(release('prod', ofSource, []), release('qualif', volumes, nonmigrable)),
    update: given.update ?? true,
    inMaintenance: given.inMaintenance ?? false,
    live: given.live ?? ['n1', 'n2', 'n3', 'n9'],
  };
}

const plan = (given?: Options) => planMigrate(input(given));
const ids = ({ steps }: Plan) => steps.map(({ id }) => id);
const actionOf = ({ steps }: Plan, id: string) => steps.find((step) => step.id === id)?.action;

describe('a migrate', () => {
  it('across nodes sends the data before the stop, and takes safety snapshots before the restore', () => {
    const planned = plan();
    expect(ids(planned)).toEqual([
      'keep-source@n1',
      'expect@n2',
      'send-source@n1',
      'maintenance@n2',
      'stop@n2',
      'snapshot@n2',
      'restore@n2',
      'unlock@n2',
      'script-post_migrate@n2',
      'script@n2',
      'start@n2',
      'health@n2',
      'commit@n9',
      'maintenance-end@n2',
      'acknowledge@n9',
      'keep@n2',
      'send@n2',
      'drop@n2',
    ]);
    expect(planned.steps.find(({ afterCommit }) => afterCommit)?.id).toBe('maintenance-end@n2');
    expect(actionOf(planned, 'send-source@n1')).toEqual({
      kind: 'send',
      volumes: ['prod_db', 'prod_files'],
      to: 'n2',
      rounds: 1,
      from: 'keep-source@n1',
      passing: true,
    });
    expect(actionOf(planned, 'snapshot@n2')).toEqual({
      kind: 'snapshot',
      volumes: ['qualif_db', 'qualif_files'],
      label: 'before-migrate',
      project: 'qualif',
    });
    expect(actionOf(planned, 'restore@n2')).toEqual({
      kind: 'restore',
      project: 'qualif',
      snapshots: {},
      kept: {},
      from: 'snapshot@n2',
      present: ['qualif_db', 'qualif_files'],
      of: { from: 'keep-source@n1', volumes: { qualif_db: 'prod_db', qualif_files: 'prod_files' } },
    });
    expect(actionOf(planned, 'send@n2')).toMatchObject({ to: 'n3', from: 'keep@n2' });
    expect(actionOf(planned, 'drop@n2')).toMatchObject({ from: 'keep-source@n1' });
    for (const { action } of planned.steps) expect(actionSchema.parse(action)).toEqual(action);
  });

  it('passes the repositories and branches to the scripts, with URLs that omit .git', () => {
    const own = ['-r', 'https://h/shop', '-b', 'qualif'];
    const post = ['-R', 'https://h/shop', '-B', 'prod', ...own];
    const deployment = { folder: `/deploy/${TARGET}-id`, project: 'qualif', newVolumes: [], inherits: true };
    const script = (name: string, args: string[]) => ({ kind: 'script', ...deployment, script: name, args });
    expect(actionOf(plan(), 'script-post_migrate@n2')).toEqual(script('post_migrate.sh', post));
    expect(actionOf(plan(), 'script@n2')).toEqual(script('update.sh', own));
    expect(ids(plan({ update: false }))).not.toContain('script@n2');
    expect(ids(plan({ update: false }))).toContain('script-post_migrate@n2');
    expect(ids(plan({ scripts: false })).filter((id) => id.startsWith('script'))).toEqual([]);
  });

  it("runs a tenant's scripts in the started containers, with the same arguments", () => {
    const planned = plan({ target: { owner: 'alice' } });
    const scripts = [
      'unlock@n2',
      'start@n2',
      'inside-post_migrate@n2',
      'inside@n2',
      'health@n2',
      'commit@n9',
    ];
    expect(ids(planned).slice(7, 13)).toEqual(scripts);
    const { newVolumes: _, inherits: __, ...same } = actionOf(plan(), 'script@n2') as Record<string, unknown>;
    expect(actionOf(planned, 'inside@n2')).toEqual({ ...same, kind: 'inside' });
  });

  it("leaves no temporary snapshots if the target runs on the source's master or slave", () => {
    const one = ids(plan({ source: { master: 'n2' } }));
    expect(one.filter((id) => /^(send-source|expect|drop)@/.test(id))).toEqual([]);
    expect(one[0]).toBe('keep-source@n2');
    const slave = plan({ source: { slave: 'n2' } });
    expect(ids(slave).filter((id) => /^(expect|drop)@/.test(id))).toEqual([]);
    expect(actionOf(slave, 'send-source@n1')).toMatchObject({ passing: false });
  });

  it('keeps an existing maintenance mode, and sends nothing to a slave that is down or absent', () => {
    const planned = plan({ inMaintenance: true });
    expect(ids(planned).filter((id) => id.startsWith('maintenance'))).toEqual([]);
    expect(planned.warnings).toContainEqual(aWarning('maintenance-stays-on'));
    const slaveDown = plan({ live: ['n1', 'n2', 'n9'] });
    expect([ids(slaveDown).includes('send@n2'), slaveDown.warnings.at(-1)]).toEqual([
      false,
      aWarning('replica-outdated', { node: 'n3' }),
    ]);
    expect(ids(plan({ target: { slave: null } }))).not.toContain('send@n2');
  });

  it('warns about the effect on each volume', () => {
    expect(plan({ nonmigrable: ['files'] }).warnings).toEqual([
      aWarning('volume-replaced', { volume: 'qualif_db', subject: 'prod_db' }),
      aWarning('volume-skipped', {
        volume: 'qualif_files',
        message: expect.stringContaining('not migrable'),
      }),
      aWarning('volume-skipped', { volume: 'qualif_conf', message: expect.stringContaining(SOURCE) }),
      aWarning('volume-skipped', { volume: 'prod_logs', message: expect.stringContaining(TARGET) }),
      aWarning('safety-snapshot', {
        message: expect.stringContaining('@+before-migrate'),
        fix: expect.stringContaining(`covey snapshot restore ${TARGET} --snapshot`),
      }),
    ]);
  });

  it("reports only the safety snapshots, not the source's or the final ones", () => {
    const resultWith = (name: string) => ({ snapshots: { db: name } });
    const results = new Map([
      ['keep-source@n1', resultWith('prod_db@1')],
      ['snapshot@n2', resultWith('qualif_db@1@+before-migrate')],
      ['keep@n2', resultWith('qualif_db@2')],
    ]);
    expect(createdSnapshotsOf(plan(), results)).toEqual(['qualif_db@1@+before-migrate']);
  });
});

const names = fc.uniqueArray(fc.constantFrom<string>('a', 'b', 'c', 'd', 'e'), { maxLength: 5 });
const node = fc.constantFrom('n1', 'n2', 'n3');
const cases = fc
  .record({
    volumes: names,
    ofSource: names,
    nonmigrable: names,
    present: names,
    source: fc.record({ master: node, slave: fc.option(node) }),
    target: fc.record({ master: node, slave: fc.option(node) }),
    update: fc.boolean(),
    inMaintenance: fc.boolean(),
    live: fc.subarray(['n1', 'n2', 'n3', 'n9']),
  })
  .filter(({ source, target }) => source.master !== source.slave && target.master !== target.slave);

describe('every migrate plan', () => {
  it('only reads the source, and never stops, replaces, removes or undoes anything of it', async () => {
    await fc.assert(
      fc.property(cases, (given) => {
        for (const { action, app } of plan(given).steps) {
          const isRead = action.kind === 'keep' || action.kind === 'send';
          // Ignore `of`, which only maps the source's volume names to the target's.
          const { of: _, ...rest } = action as { of?: unknown };
          const actionText = JSON.stringify(rest);
          if (actionText.includes('prod_')) expect([isRead, app]).toEqual([true, SOURCE]);
          if (app !== undefined) expect(isRead).toBe(true);
        }
      }),
    );
  });

  it('saves every existing volume before replacing it, and replaces no non-migrable volume', async () => {
    await fc.assert(
      fc.property(cases, (given) => {
        const { steps } = plan(given);
        const at = (kind: string) => steps.findIndex(({ action }) => action.kind === kind);
        const restore = steps[at('restore')]?.action;
        const safety = steps[at('snapshot')]?.action;
        if (restore?.kind !== 'restore') throw new Error('nothing is put in place');
        const replaced = Object.keys(restore.of?.volumes ?? {});
        const existingVolumes = replaced.filter((volume) =>
          given.present.includes(volume.replace('qualif_', '')),
        );
        expect(safety?.kind === 'snapshot' ? safety.volumes : []).toEqual(existingVolumes);
        expect(restore.present).toEqual(existingVolumes);
        if (safety) expect(at('snapshot')).toBeLessThan(at('restore'));
        expect(at('stop')).toBeLessThan(safety ? at('snapshot') : at('restore'));
        for (const volume of given.nonmigrable) expect(replaced).not.toContain(`qualif_${volume}`);
        const short = given.volumes.filter((name) => given.ofSource.includes(name));
        const migrable = short.filter((name) => !given.nonmigrable.includes(name));
        expect(replaced).toEqual(migrable.map((name) => `qualif_${name}`));
      }),
    );
  });

  it("releases the source's lock after the restore, and ends maintenance and drops snapshots after the commit", async () => {
    await fc.assert(
      fc.property(cases, (given) => {
        const { steps } = plan(given);
        const all = (kind: string) => steps.filter(({ action }) => action.kind === kind);
        const order = steps.map(({ action }) => action.kind);
        expect(order.indexOf('unlock')).toBe(order.indexOf('restore') + 1);
        expect(steps.slice(order.indexOf('unlock')).every(({ app }) => app === undefined)).toBe(true);
        expect(all('maintenance').map(({ afterCommit }) => afterCommit)).toEqual(
          given.inMaintenance ? [] : [false, true],
        );
        expect(all('drop').length).toBe(all('expect').length);
        for (const step of all('drop')) expect(step.afterCommit).toBe(true);
        const passing = all('send').some(({ action }) => action.kind === 'send' && action.passing);
        expect(all('drop').length).toBe(passing ? 1 : 0);
      }),
    );
  });
});
