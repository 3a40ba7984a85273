// Adds the settings that outlive releases to the record of a deploy, so that one commit stores everything.
import { declaredChanges, withDeclared } from '../../../app/description/apply.ts';
import type { AppState } from '../../../app/description/row.ts';
import type { AppRecord } from '../../../app/record.ts';
import { appKeyWrites, appStateOf, loadAppState } from '../../../cluster/app-state.ts';
import { assertAccessKept } from '../../../engine/operations/access-check.ts';
import type { RecordUpdate } from '../../../engine/operations/change.ts';
import { changeAppState, writeContextOf } from '../../../engine/operations/configure.ts';
import { ruleChangeOf } from '../../../engine/operations/rule-change.ts';
import { ignoreCode } from '../../../lib/errors.ts';
import { createAppVariables } from '../../secrets/index.ts';
import type { AdmittedDeploy, DeployDeps, InspectedDeploy } from './stages.ts';

/**
 * Applies what `x-covey` has changed since the previous release, and then the changes of the request.
 * Errors: those of the settings, and `refused` if the new rules admit further clients.
 */
export async function withSettingChanges(
  { kv }: Pick<DeployDeps, 'kv'>,
  { operation, spec, old, records, members, release }: InspectedDeploy,
  record: AppRecord,
): Promise<AdmittedDeploy['described']> {
  const { app, signal } = operation;
  const declared = await withDeclared(appStateOf({ name: app, record }, records.readable), release.declared);
  // An earlier release, or that of another app, does not show what the user wants today.
  const isReplay = spec.target || spec.original || spec.data.from === 'replicas';
  const fromFile = Object.entries(isReplay ? {} : declaredChanges(old?.declared, declared)).filter(
    ([key]) => !spec.chosenKeys?.includes(key),
  );
  if (fromFile.length + Object.keys(spec.changes ?? {}).length === 0) return { record: declared.record };

  const before = await loadAppState(kv, declared, records.readable, signal);
  const context = { ...writeContextOf(operation, members), signal };
  // The compose file of a tenant's app has the tenant's limits, whoever deploys it.
  const ownerContext = { ...context, tenant: record.owner || undefined };
  const withFile = await changeAppState(kv, before, Object.fromEntries(fromFile), ownerContext);
  const after = await changeAppState(kv, withFile, spec.changes ?? {}, context);
  const { record: changed, access } = ruleChangeOf(before.record, after.record, operation.opens ?? []);
  assertAccessKept(operation, access, changed);
  return {
    record: changed,
    writes: appKeyWrites(kv, before, after, context),
    keys: [before.keys, after.keys],
  };
}

/** Returns the app's states before and after a deploy, with the values of its variables if they differ. */
export async function statesOfDeploy(
  deps: DeployDeps,
  { operation, old, records, record, described }: AdmittedDeploy,
): Promise<RecordUpdate['states']> {
  const { app, signal } = operation;
  const isComparable =
    old?.settings?.variables && old.settings.variables.version !== record.settings?.variables?.version;
  const stateOf = async (each: AppRecord, keys: AppState['keys'] = {}): Promise<AppState> => {
    const state = { ...appStateOf({ name: app, record: each }, records.readable), keys };
    if (!isComparable) return state;
    const values = createAppVariables(deps).values(
      { app, owner: each.owner },
      each.settings?.variables,
      signal,
    );
    // A release whose variables are lost can still be replaced.
    return { ...state, variables: (await values.catch(ignoreCode('not-found'))) ?? state.variables };
  };
  const [before, after] = described.keys ?? [];
  return { before: old && (await stateOf(old, before)), after: await stateOf(record, after) };
}
