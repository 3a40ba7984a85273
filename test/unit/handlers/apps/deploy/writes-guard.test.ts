import { describe, expect, it } from 'vitest';
import { recordSchema } from '../../../../../src/app/record.ts';
import type { PastRelease } from '../../../../../src/app/releases.ts';
import { withWritesConsent } from '../../../../../src/cli/discard-writes.ts';
import { unprotectedWritesError } from '../../../../../src/docker/release-writes.ts';
import type { AppOperation } from '../../../../../src/engine/operations/operation.ts';
import type { Action } from '../../../../../src/engine/plan.ts';
import { planDeploy } from '../../../../../src/engine/planner/deploy.ts';
import { rollbackSettings } from '../../../../../src/handlers/apps/deploy/adoption.ts';
import { guardReleaseWrites } from '../../../../../src/handlers/apps/deploy/writes-guard.ts';
import { fakeContext } from '../../../../support/context.ts';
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
    guard: () => guardReleaseWrites(deps, app),
  };
}

describe('an operation that replaces a release with unprotected writes', () => {
  it('is refused, and names the deploy that converts the app', async () => {
    await expect(cluster().guard()).rejects.toMatchObject({
      code: 'refused',
      reason: 'unprotected-writes',
      hint: expect.stringContaining('`covey app update shop`'),
    });
  });

  it.each([{ dryRun: true }, { discardsWrites: true }])('gets a warning with %j', async (request) => {
    expect((await cluster({ request }).guard()).warning).toMatchObject({
      reason: 'unprotected-writes',
      node: 'n1',
    });
  });

  it.each([null, { whole_mounts: true }])('is not checked with the settings %j', async (settings) => {
    const { guard, prepared } = cluster({ record: { settings } });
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

it('a rollback to a release from before a file became data keeps its volume', () => {
  const paths = [{ path: './app.db', use: 'data', file: 'sqlite' }];
  const target = { record: recordWith({}) } as PastRelease;
  expect(rollbackSettings(recordWith({ settings: { paths } }), target, [target]).settings?.paths).toEqual(
    paths,
  );
});

describe('the CLI', () => {
  const run = async ({ discardWrites }: { discardWrites?: true }) => {
    if (!discardWrites) throw unprotectedWritesError('shop', WRITES.paths);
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
