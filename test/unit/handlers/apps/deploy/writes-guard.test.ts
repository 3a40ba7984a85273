import { describe, expect, it } from 'vitest';
import { recordSchema } from '../../../../../src/app/record.ts';
import type { PastRelease } from '../../../../../src/app/releases.ts';
import { appSettingsSchema } from '../../../../../src/app/settings/settings.ts';
import { withWritesConsent } from '../../../../../src/cli/discard-writes.ts';
import { unprotectedWritesError } from '../../../../../src/cluster/release-writes.ts';
import type { AppOperation } from '../../../../../src/engine/operations/operation.ts';
import type { Action } from '../../../../../src/engine/plan.ts';
import { planDeploy } from '../../../../../src/engine/planner/deploy.ts';
import type { DeployInput } from '../../../../../src/engine/planner/deploy-input.ts';
import { rollbackSettings } from '../../../../../src/handlers/apps/deploy/adoption.ts';
import { guardReleaseWrites, withDataFiles } from '../../../../../src/handlers/apps/deploy/writes-guard.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeMemory } from '../../../../support/memory.ts';
import { input as deployInput } from '../../../engine/planner/cases.ts';

const WRITES = { paths: ['./last order'], replaced: [] };
const recordWith = (fields: object) =>
  recordSchema.parse({ repo_url: 'r', branch: 'b', master: 'n1', deploy_id: '1', settings: {}, ...fields });

interface Scenario {
  found?: object;
  record?: object;
  request?: Partial<AppOperation>;
}

function cluster({ found = { writes: WRITES }, record = {}, request }: Scenario = {}) {
  const deps = fakeContext({
    deployRoot: '/deploy',
    memory: fakeMemory({ nodes: [{ name: 'n1', writes: [{ app: 'shop', deployId: '1', ...WRITES }] }] }),
  });
  const prepared: Action[] = [];
  const prepare: AppOperation['prepare'] = async (_node, _title, action) => {
    prepared.push(action);
    return { files: {}, ...found };
  };
  const operation = { prepare, dryRun: false, ...request } as AppOperation;
  const app = { operation, existing: { name: 'shop', record: recordWith(record) } };
  return {
    prepared,
    guard: (input?: object) =>
      guardReleaseWrites(deps, { ...app, ...(input && { input: input as DeployInput }) }),
    settingsWith: (paths: object[]) => withDataFiles(deps, appSettingsSchema.parse({ paths }), app),
  };
}

describe('an operation that replaces a release with unprotected writes', () => {
  it('is refused, with commands that a shell accepts', async () => {
    await expect(cluster().guard()).rejects.toMatchObject({
      code: 'refused',
      reason: 'unprotected-writes',
      hint: expect.stringMatching(
        /`covey volume add shop '.\/last order'`.*`covey volume ignore shop '.\/last order'`/,
      ),
    });
  });

  it.each([{ dryRun: true }, { discardsWrites: true }])('gets a warning with %j', async (request) => {
    expect((await cluster({ request }).guard()).warning).toMatchObject({
      reason: 'unprotected-writes',
      node: 'n1',
    });
  });

  it("uses the lost master's last report in a failover, unless that is about another release", async () => {
    const failover = { data: { from: 'replicas' } };
    const { guard, prepared } = cluster();
    await expect(guard(failover)).rejects.toMatchObject({ reason: 'unprotected-writes' });
    expect(prepared).toEqual([]);
    expect(await cluster({ record: { deploy_id: '2' } }).guard(failover)).toEqual({});
  });

  it('is not checked for an app without settings', async () => {
    const { guard, prepared } = cluster({ record: { settings: null } });
    expect([await guard(), prepared]).toEqual([{}, []]);
  });
});

it('a release that has no writes yet is checked again before the commit, if it has a writable mount', async () => {
  const writes = await cluster({ found: { writes: { paths: [], replaced: [] } } }).guard();
  const { steps } = planDeploy({
    ...deployInput({ before: { master: 'n1' }, after: { master: 'n1' } }),
    writes,
  });
  expect(steps[steps.findIndex(({ action }) => action.kind === 'commit') - 1]).toMatchObject({
    id: 'writes-again@n1',
    action: { kind: 'writes', folder: '/deploy/shop-1', rejectsFor: 'shop' },
  });
  expect(await cluster({ found: {} }).guard()).toEqual({});
});

describe('the settings of an Up', () => {
  it('mark a new data path that is a file only in the running release', async () => {
    const settings = await cluster({ found: { files: { './state': 'other' } } }).settingsWith([
      { path: './state', use: 'data' },
    ]);
    expect(settings).toMatchObject({ finds_data_files: true, paths: [{ path: './state', file: 'other' }] });
  });
});

it('a rollback to a release from before a file became data keeps its volume', () => {
  const paths = [{ path: './app.db', use: 'data', file: 'sqlite' }];
  const target = { record: recordWith({}) } as PastRelease;
  expect(rollbackSettings(recordWith({ settings: { paths } }), target, [target]).settings?.paths).toEqual(
    paths,
  );
});

describe('the CLI', () => {
  const run = async ({ discardWrites }: { discardWrites?: true }) => {
    if (!discardWrites) throw unprotectedWritesError('shop', WRITES);
    return 'done';
  };

  it('repeats a refused operation only if the user agrees', async () => {
    const consent = { isGiven: false, hasYesFlag: true };
    expect(await withWritesConsent(run, { ...consent, ask: async () => true })).toBe('done');
    for (const ask of [undefined, async () => false])
      await expect(withWritesConsent(run, { ...consent, ask })).rejects.toMatchObject({
        code: 'refused',
        hint: expect.stringContaining('`--yes`'),
      });
  });
});
