// Changes the settings of an app that outlive its releases. No container of the app restarts.
import { applySettingChanges } from '../../app/description/apply.ts';
import type { AppState, WriteContext } from '../../app/description/row.ts';
import type { Description } from '../../app/description/table.ts';
import { projectOf } from '../../app/identity.ts';
import { type AppLink, linkAddressOf } from '../../app/links.ts';
import { clientAddressesOf } from '../../app/protection.ts';
import { isTooSmallForFailover } from '../../app/protection-goal.ts';
import { type AppRecord, deployDirectory, type NamedRecord } from '../../app/record.ts';
import { assertAddressListsUsable } from '../../cluster/address-rules.ts';
import { appKeyWrites, loadAppState } from '../../cluster/app-state.ts';
import { reportedPeers } from '../../cluster/node-support.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import { assertRulesSupported } from '../../cluster/rule-support.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Member } from '../../consul/members.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { StreamHandler } from '../../rpc/handler.ts';
import type { EngineContext } from '../context.ts';
import { createPlanBuilder, type OperationName, type Step } from '../plan.ts';
import { type AppOperation, runOperation } from './operation.ts';
import { streamMessages } from './progress.ts';
import { commonRequestFields, type OperationRequest } from './request.ts';
import { ruleChangeOf } from './rule-change.ts';

export interface Configuration {
  state: AppState;
  /** The title of the commit. */
  title: string;
  warnings?: readonly Problem[];
  /** True if the command itself is the consent to the access that its rules widen. */
  opensItsRules?: boolean;
  /** True to start the relays of the links even if they are unchanged. */
  startsRelays?: boolean;
}

type ChangeContext = WriteContext & { signal: AbortSignal };

export const writeContextOf = (
  { caller, tenant }: Pick<AppOperation, 'caller' | 'tenant'>,
  members: readonly Member[],
): WriteContext => ({
  caller,
  tenant: tenant?.name,
  isClusterTooSmall: isTooSmallForFailover(members),
  now: Date.now(),
});

/** Like `applySettingChanges`, and also checks the address lists that the rules start to use. */
export async function changeAppState(
  kv: Pick<Kv, 'get'>,
  state: AppState,
  changes: Description,
  context: ChangeContext,
): Promise<AppState> {
  const changed = await applySettingChanges(state, changes, context);
  const added = new Set(clientAddressesOf(changed.record)).difference(
    new Set(clientAddressesOf(state.record)),
  );
  await assertAddressListsUsable(kv, [...added], {
    isTenant: context.tenant !== undefined,
    signal: context.signal,
  });
  return changed;
}

/** Returns the handler of a call that only changes settings. See `configureApp`. */
export function configurationHandler<Request extends { app: string; wait: boolean; planOnly: boolean }>(
  deps: EngineContext,
  setting: {
    kindOf?(request: Request): OperationName;
    validate?(request: Request, app: NamedRecord): void;
    change(request: Request, state: AppState, context: ChangeContext): Configuration | Promise<Configuration>;
  },
): StreamHandler<Request, Progress> {
  return (request, call) =>
    streamMessages(async (emit) => {
      const kind = setting.kindOf?.(request) ?? 'configure';
      await configureApp(
        deps,
        { ...commonRequestFields(call, request, emit), app: request.app, kind },
        (state, context) => setting.change(request, state, context),
        (app) => setting.validate?.(request, app),
      );
    });
}

/**
 * Commits the state that `change` returns. Resolves to the records before and after, unless it is a dry run.
 * Errors: those of `runOperation` and of `change`.
 * @param validate runs before the lock is acquired, so that a request that it rejects leaves no history
 */
export async function configureApp(
  deps: EngineContext,
  request: OperationRequest & { kind: OperationName },
  change: (state: AppState, context: ChangeContext) => Configuration | Promise<Configuration>,
  validate?: (app: NamedRecord) => void,
): Promise<{ previous: AppRecord; original: AppRecord } | undefined> {
  const { app, kind, opens = [] } = request;
  // An unknown app leaves no lock and no history.
  const found = findApp(await loadRecords(deps.kv, request.signal), app);
  validate?.(found);
  let committed: { previous: AppRecord; original: AppRecord } | undefined;
  await runOperation(deps, request, async (operation) => {
    const { signal } = operation;
    const [records, members] = [await loadRecords(deps.kv, signal), await deps.members()];
    const existing = findApp(records, app);
    const before = await loadAppState(deps.kv, existing, records.readable, signal);
    const context = { ...writeContextOf(operation, members), signal };
    const configuration = await change(before, context);
    const { state: after, warnings = [], opensItsRules } = configuration;
    const [old, next] = [existing.record, after.record];
    assertRulesSupported(reportedPeers(deps.gossip, members), old.protection, next.protection);
    const update = {
      ...ruleChangeOf(old, next, opensItsRules ? undefined : opens),
      states: { before, after },
      writes: appKeyWrites(deps.kv, before, after, context),
    };
    const plan = {
      app,
      operation: kind,
      steps: stepsOf(deps, old, configuration),
      warnings: [...warnings, ...replacedRelayWarnings(old.links ?? [], next.links ?? [])],
    };
    await operation.execute(plan, existing, update, next.deploy_id ?? '');
    if (!operation.dryRun) committed = { previous: old, original: update.record };
  });
  return committed;
}

/** The removal of a link is committed first, so that it takes effect even if the app's node is down. */
function stepsOf(
  { node, deployRoot }: Pick<EngineContext, 'node' | 'deployRoot'>,
  old: AppRecord,
  { state: { name, record }, title, startsRelays = false }: Configuration,
): Step[] {
  const [before, links] = [old.links ?? [], record.links ?? []];
  const steps = createPlanBuilder(node);
  const release = { folder: deployDirectory(deployRoot, name, record), project: projectOf(name) };
  const addRelaySteps = (relayTitle: string) => {
    for (const each of new Set([record.master, ...(record.balanced?.nodes ?? [])]))
      steps.add(each, relayTitle, { kind: 'links', ...release, links, before });
  };
  const added = links.filter((link) => !before.includes(link));
  const started = startsRelays && added.length === 0 ? links : added;
  if (started.length > 0) addRelaySteps(`start the relay for ${started.map(linkAddressOf).join(', ')}`);
  steps.commit(title);
  if (started.length === 0 && links.length < before.length) addRelaySteps('remove the relay');
  return steps.list;
}

/** The links with one host name share a relay, which is replaced if they change. */
function replacedRelayWarnings(before: readonly AppLink[], after: readonly AppLink[]): Problem[] {
  const kept = after.filter((link) => before.includes(link));
  const changed = [...before, ...after].filter((link) => !kept.includes(link));
  return kept
    .filter(({ host }) => changed.some((link) => link.host === host))
    .map(linkAddressOf)
    .map((address) =>
      createWarning('link-interrupted', {
        subject: address,
        message: `The open connections to ${address} are closed, and that address is unavailable for about a second.`,
      }),
    );
}
