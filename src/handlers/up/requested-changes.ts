// Applies the field `settings` of an `Up` request.
import { applyToRelease, changesOf, releaseStateOf } from '../../app/description/apply.ts';
import type { Description } from '../../app/description/table.ts';
import type { AppRecord } from '../../app/record.ts';
import { protectionWarnings } from '../../app/rules/warnings.ts';
import type { AppSettings } from '../../app/settings/settings.ts';
import type { AppVariable } from '../../app/settings/variables.ts';
import type { EngineContext } from '../../engine/context.ts';
import { changeAppState, configureApp } from '../../engine/operations/configure.ts';
import type { OperationRequest } from '../../engine/operations/request.ts';
import type { UpRequest__Output as UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { assertProtectionInEffect, protectPreviews } from '../routes/index.ts';

/** The fields that do not ask for a deploy. */
const NEUTRAL_FIELDS: readonly string[] = [
  'app',
  'settings',
  'open',
  'wait',
  'planOnly',
  'requestId',
  'acceptDefaults',
  'refuseDataRisks',
  'discardWrites',
  'convertDatabases',
] satisfies (keyof UpRequest)[];

/** Whether a request changes only settings that outlive releases. */
export function isConfiguration(request: UpRequest, changes: Description): boolean {
  const isSet = (value: unknown) => (Array.isArray(value) ? value.length > 0 : Boolean(value));
  const hasOtherFields = Object.entries(request).some(
    ([field, value]) => isSet(value) && !NEUTRAL_FIELDS.includes(field),
  );
  return (
    Boolean(request.settings) && !hasOtherFields && Object.keys(changesOf(changes, 'release')).length === 0
  );
}

export async function configure(
  deps: EngineContext,
  request: Omit<OperationRequest, 'kind'>,
  changes: Description,
): Promise<void> {
  const fields = { ...request, kind: 'configure' } as const;
  const committed = await configureApp(deps, fields, async (current, context) => {
    const state = await changeAppState(deps.kv, current, changes, context);
    const warnings = changes.protect ? protectionWarnings(state.record) : [];
    return { state, title: 'record the settings in Consul', warnings };
  });
  if (committed && changes.protect) await protectPreviews(deps, fields, committed);
  if (committed && changes.protect?.length) await assertProtectionInEffect(deps, request.app, request.signal);
}

/** Returns the request with the nodes that its `settings` move the app to. */
export async function withRequestedNodes(
  request: UpRequest,
  { master, replica }: Description,
  record: AppRecord | undefined,
): Promise<UpRequest> {
  const current = releaseStateOf(request.app, record);
  const { record: next } = await applyToRelease(current, { master, replica });
  const hasOtherSlave = next.slave !== current.record.slave && next.slave !== null;
  return {
    ...request,
    master: request.master || (next.master === current.record.master ? '' : next.master),
    slave: request.slave || (hasOtherSlave ? (next.slave ?? '') : ''),
    noSlave: request.noSlave || (replica === false && (!record || next !== current.record)),
  };
}

/** Returns a function that applies the changes to an app's variables, or undefined if there are none. */
export function variableEditOf(
  app: string,
  settings: AppSettings,
  { variables, 'env-files': files }: Description,
) {
  if (!variables && !files) return undefined;
  return async (current: readonly AppVariable[]): Promise<readonly AppVariable[]> => {
    const state = { ...releaseStateOf(app, { settings }), variables: current };
    return (await applyToRelease(state, { variables, 'env-files': files })).variables;
  };
}
