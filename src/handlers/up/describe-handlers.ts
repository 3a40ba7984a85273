import { applySettingChanges, parseSettingChanges } from '../../app/description/apply.ts';
import {
  compareItems,
  compareSettings,
  concealSettings,
  effectiveSettingsOf,
  formatSettingValue,
  itemsOf,
  storedSettingsOf,
} from '../../app/description/describe.ts';
import type { AppState, WriteContext } from '../../app/description/row.ts';
import { type Description, SETTING_ROWS } from '../../app/description/table.ts';
import { userSettingsOf } from '../../app/model.ts';
import { appStateOf, loadAllAppKeys, loadAppState } from '../../cluster/app-state.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import type { EngineContext } from '../../engine/context.ts';
import { writeContextOf } from '../../engine/operations/configure.ts';
import { commonRequestFields } from '../../engine/operations/request.ts';
import type { AppDescription } from '../../generated/covey/v1/AppDescription.ts';
import type { WantedApp__Output as WantedApp } from '../../generated/covey/v1/WantedApp.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { SettingChange } from '../../lib/setting-changes.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { type AppVariables, isVariableVersion, type Vault } from '../secrets/index.ts';
import { sourceMessageOf, viewerComparisonError } from './settings-handler.ts';

interface DescribeDeps extends Pick<EngineContext, 'kv' | 'members'> {
  variables: Pick<AppVariables, 'values'>;
  vault: Pick<Vault, 'list' | 'open' | 'find'>;
}

/** Handles `Describe`. It takes no lock and reads no release, so it answers quickly for any number of apps. */
export function describeHandler(deps: DescribeDeps): RpcHandlers['Cluster']['Describe'] {
  return async ({ app, compare }, call) => {
    const { signal, caller } = call;
    if (compare.length > 0 && caller.role === 'viewer') throw viewerComparisonError(caller.name);
    const [records, keysOf] = await Promise.all([
      loadRecords(deps.kv, signal),
      loadAllAppKeys(deps.kv, signal),
    ]);
    const requester = commonRequestFields(call, { wait: false, planOnly: true }, () => undefined);
    const context = writeContextOf(requester, compare.length > 0 ? await deps.members() : []);
    const isVisible = ({ record }: AppState) => !caller.tenant || record.owner === caller.tenant.name;
    const states = (app === '' ? records.readable : [findApp(records, app)])
      .map((each) => ({ ...appStateOf(each, records.readable), keys: keysOf(each.name) }))
      .filter(isVisible);
    const describe = async (state: AppState): Promise<AppDescription> => {
      const { name, record } = state;
      const wanted = compare.find((each) => each.app === name);
      const { source, paths = [] } = record.settings ?? {};
      const secrets = caller.role === 'viewer' ? [] : await listSecrets(deps, state, signal);
      return {
        app: name,
        owner: record.owner ?? '',
        hasSettings: userSettingsOf(record) !== undefined,
        isPreview: Boolean(record.trial),
        settings: JSON.stringify(concealSettings(storedSettingsOf(state))),
        secrets,
        dataPaths: paths.flatMap(({ path, use }) =>
          path.startsWith('./') && ['data', 'cache'].includes(use) ? path : [],
        ),
        ...(source?.kind === 'upload' && { upload: sourceMessageOf(source) }),
        ...(app !== '' && { rows: rowsOf(state) }),
        ...(wanted && { changes: await findChanges(deps, state, wanted, { ...context, signal, secrets }) }),
      };
    };
    return {
      apps: await Promise.all(states.map(describe)),
      unreadable: records.unreadable.map(({ name }) => name),
    };
  };
}

function rowsOf(state: AppState): NonNullable<AppDescription['rows']> {
  const effective = effectiveSettingsOf(state);
  const concealed = concealSettings(effective);
  return SETTING_ROWS.map((row) => {
    const { key, example, lifetime, write } = row;
    const value = concealed[key] === undefined ? '' : formatSettingValue(concealed[key]);
    const isChangeable =
      write !== undefined && (lifetime === 'app' || userSettingsOf(state.record) !== undefined);
    return {
      key,
      value,
      items: [...itemsOf(row, effective[key]).keys()],
      example,
      isChangeable,
      deploys: lifetime === 'release',
    };
  });
}

/** Applies the wanted settings without storing them, so that two spellings of one value are no difference. */
async function findChanges(
  deps: DescribeDeps,
  listed: AppState,
  { settings, secrets }: WantedApp,
  context: WriteContext & { signal: AbortSignal; secrets: readonly string[] },
): Promise<SettingChange[]> {
  const wanted = parseSettingChanges(settings);
  const state =
    wanted.variables || wanted['env-files'] ? await withValues(deps, listed, context.signal) : listed;
  let changed = state;
  const blocked: Description = {};
  for (const { key } of SETTING_ROWS)
    try {
      changed = await applySettingChanges(changed, { [key]: wanted[key] }, context);
    } catch (thrown) {
      if (!(thrown instanceof CoveyError)) throw thrown;
      // The obstacle may be gone by the time of the change, such as a linked app that does not exist yet.
      Object.assign(blocked, { [key]: wanted[key] });
    }
  const changes = compareSettings(effectiveSettingsOf(state), {
    ...effectiveSettingsOf(changed),
    ...blocked,
  });
  const stored = await loadSecrets(deps, state, context.secrets, context.signal);
  return [...changes, ...compareItems('secrets', stored, new Map(Object.entries(secrets)))];
}

async function withValues(
  { variables }: DescribeDeps,
  state: AppState,
  signal: AbortSignal,
): Promise<AppState> {
  const { owner, settings } = state.record;
  return {
    ...state,
    variables: await variables.values({ app: state.name, owner }, settings?.variables, signal),
  };
}

async function listSecrets(
  { vault }: DescribeDeps,
  { name: app, record: { owner } }: AppState,
  signal: AbortSignal,
) {
  return [...(await vault.list({ app, owner }, signal)).keys()].filter((name) => !isVariableVersion(name));
}

async function loadSecrets(
  { vault }: DescribeDeps,
  { name: app, record: { owner } }: AppState,
  names: readonly string[],
  signal: AbortSignal,
) {
  const values = new Map<string, Buffer>();
  for (const name of names) {
    const stored = await vault.find({ app, owner, name }, signal);
    if (stored) values.set(name, await vault.open({ app, owner, name }, stored, signal));
  }
  return values;
}

/** Handles `Reveal`. The values are bytes, which no response filter rewrites. */
export function revealHandler(deps: DescribeDeps): RpcHandlers['Cluster']['Reveal'] {
  return async ({ app }, { signal }) => {
    const records = await loadRecords(deps.kv, signal);
    const listed = await loadAppState(deps.kv, findApp(records, app), records.readable, signal);
    const state = await withValues(deps, listed, signal);
    return {
      settings: Buffer.from(JSON.stringify(storedSettingsOf(state))),
      secrets: Object.fromEntries(
        await loadSecrets(deps, state, await listSecrets(deps, state, signal), signal),
      ),
    };
  };
}
