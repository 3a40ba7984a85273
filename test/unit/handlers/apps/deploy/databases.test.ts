import { expect, it } from 'vitest';
import type { Database } from '../../../../../src/app/databases/description.ts';
import { appSettingsSchema } from '../../../../../src/app/settings/settings.ts';
import { withConversionConsent } from '../../../../../src/cli/conversion-consent.ts';
import { conversionConsentError } from '../../../../../src/engine/operations/conversion-consent.ts';
import type { OperationRequest } from '../../../../../src/engine/operations/request.ts';
import { planDeploy } from '../../../../../src/engine/planner/deploy.ts';
import type { DeployInput } from '../../../../../src/engine/planner/deploy-input.ts';
import { checkDatabases } from '../../../../../src/handlers/apps/deploy/databases.ts';
import type { DeployDeps, PlacedDeploy } from '../../../../../src/handlers/apps/deploy/stages.ts';
import { postgres, VOLUME, withData } from '../../../app/databases/cases.ts';
import { input as deployInput, identity } from '../../../engine/planner/cases.ts';

interface Scenario {
  fields?: Partial<DeployInput>;
  next?: Database;
  master?: string;
  volumes?: string[];
  hasSettings?: boolean;
}

/** Checks a deploy from PostgreSQL 15 to 17. `inspected` lists the nodes that have run a step. */
function deploy({
  fields,
  next = postgres('17'),
  master = 'n1',
  volumes = ['data'],
  hasSettings = true,
}: Scenario = {}) {
  const app = { slave: 'n3', volumes, caddyfile: 'a.example.com' };
  const containers = [{ id: '1', service: 'db', databaseImage: 'sha256:15' }];
  const base = deployInput({ before: { ...app, master: 'n1' }, after: { ...app, master }, containers });
  const record = { ...base.record, ...(hasSettings && { settings: appSettingsSchema.parse({}) }) };
  const oldSurvey = base.oldSurvey && { ...base.oldSurvey, containers };
  const input = {
    ...base,
    record,
    oldSurvey,
    prepared: { ids: { db: 'sha256:17' }, origins: {} },
    ...fields,
  };
  const inspected: string[] = [];
  const prepare = async (node, _title, { folder }) => {
    inspected.push(node);
    return [folder === input.releaseDir ? next : withData(postgres('15'))];
  };
  const placed = { operation: { prepare }, spec: { identity }, old: base.existing?.record, record };
  const check = () => checkDatabases({ deployRoot: '/deploy' } as DeployDeps, placed as PlacedDeploy, input);
  return { check, inspected, plan: async () => planDeploy({ ...input, ...(await check()), requestId: 'r' }) };
}

it('converts after the snapshot under maintenance, and replicates the result after the commit', async () => {
  const kinds = (await deploy().plan()).steps.map(({ action }) => action.kind).join(' ');
  expect(kinds).toContain(
    'maintenance drain stop snapshot convert start health register commit maintenance acknowledge send',
  );
  expect(kinds).not.toContain('hold');
});

it("leaves an operator's maintenance mode on", async () => {
  const { steps } = await deploy({ fields: { inMaintenance: true } }).plan();
  expect(steps.map(({ action }) => action.kind)).not.toContain('maintenance');
});

it.each<[string, Scenario]>([
  ['the image is the same', { fields: { prepared: { ids: { db: 'sha256:15' }, origins: {} } } }],
  ['the app fails over', { master: 'n3', fields: { data: { from: 'replicas' } } }],
])('runs no step if %s', async (_case, scenario) => {
  const { check, inspected } = deploy(scenario);
  expect([await check(), inspected]).toEqual([{ warnings: [] }, []]);
});

it.each<[Scenario, RegExp]>([
  [{ master: 'n2' }, /during a move/],
  [{ volumes: [] }, /cannot take a snapshot/],
  [{ fields: { jointlyWritten: [VOLUME] } }, /Another app/],
  [{ next: postgres('14'), fields: { data: { from: 'snapshots', choices: [] } } }, /downgraded/],
])('refuses %j', async (scenario, error) => {
  await expect(deploy(scenario).check()).rejects.toThrow(error);
});

it('accepts an older version if the rollback restores its data', async () => {
  const data = { from: 'snapshots', choices: [{ volume: VOLUME }] };
  expect(await deploy({ next: postgres('14'), fields: { data } }).check()).toEqual({ warnings: [] });
});

it('only warns an app without settings', async () => {
  expect(await deploy({ hasSettings: false }).check()).toEqual({
    warnings: [expect.objectContaining({ reason: 'database-incompatible' })],
  });
});

it('runs the plan only with consent, for which the CLI asks', async () => {
  const plan = await deploy().plan();
  const errorOf = (request: object) => conversionConsentError(plan, request as OperationRequest);
  expect(errorOf({ dryRun: true })).toBeUndefined();
  expect(errorOf({ deployScope: {} })).toMatchObject({ code: 'denied' });
  const run = async ({ convertDatabases }: { convertDatabases?: true }) => {
    const error = errorOf({ convertsDatabases: convertDatabases });
    if (error) throw error;
    return 'done';
  };
  expect(await withConversionConsent(run, { yes: true, ask: undefined })).toBe('done');
  expect(await withConversionConsent(run, { yes: false, ask: async () => true })).toBe('done');
  for (const ask of [undefined, async () => false])
    await expect(withConversionConsent(run, { yes: false, ask })).rejects.toMatchObject({
      reason: 'database-conversion',
    });
});
