import { parseTestInterval, withTestInterval } from '../../app/failover-test.ts';
import type { NamedRecord } from '../../app/record.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import type { EngineContext } from '../../engine/context.ts';
import { type EmitProgress, streamMessages } from '../../engine/operations/progress.ts';
import { STEP_IDLE_TIMEOUT_MS } from '../../engine/operations/remote-steps.ts';
import { CoveyError } from '../../lib/errors.ts';
import { createWarning, warningProgress } from '../../lib/warnings.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { readCopyEvents, withCopyProgress } from '../containers/index.ts';
import { type FailoverTestState, failoverTestRow, updateFailoverTest } from './test-state.ts';

type TestFailoverDeps = Pick<EngineContext, 'kv' | 'members' | 'gossip' | 'peer' | 'logger'>;

/** Handles `TestFailover`. */
export function testFailoverHandler(deps: TestFailoverDeps): RpcHandlers['Cluster']['TestFailover'] {
  return ({ app }, { signal }) => streamMessages((emit) => testFailover(deps, app, { signal, emit }));
}

/** Runs a failover test on the app's slave. It takes no lock, so that no operation waits for it. */
export async function testFailover(
  deps: TestFailoverDeps,
  name: string,
  { signal, emit }: { signal: AbortSignal; emit: EmitProgress },
): Promise<void> {
  const existing = findApp(await loadRecords(deps.kv, signal), name);
  const { name: app } = existing;
  const node = await findTestingNode(deps, existing);
  const plan = { app, node, operation: 'test-failover', loadTitle: 'compare and clone the newest replica' };
  const { took, found, comparison } = await withCopyProgress(plan, emit, (report) =>
    readCopyEvents(deps.peer(node).TestReplica({ app }, { signal, idle: STEP_IDLE_TIMEOUT_MS }), report),
  );
  const { result, detail } = comparison ?? {};
  if (result === 'damaged')
    throw new CoveyError('failed', `The copy of ${app} responds, but its data is damaged: ${detail}.`, {
      hint: 'covey repairs a damaged replica automatically. Run `covey status` to see the progress or the next step.',
    });
  if (result === 'skipped') {
    const message = `The replica was not compared with the master: ${detail}.`;
    emit(warningProgress(app, createWarning('replica-not-compared', { node, message })));
  }
  deps.logger.info({ app, node, took, found }, 'The failover test passed');
  emit({ outcome: { app, elapsedMs: took } });
}

/** Returns the app's slave. Errors: `refused` if it cannot run a test. */
async function findTestingNode(deps: TestFailoverDeps, { name, record }: NamedRecord): Promise<string> {
  const { master, slave } = record;
  const refusal = (reason: string, hint: string) =>
    new CoveyError('refused', `Cannot test the failover of ${name}: ${reason}.`, { hint });
  if (slave === null)
    throw refusal('it has no replica', `Add one with \`covey move ${name} --to ${master} --replica NODE\`.`);
  if (record.importing) throw refusal('its import has not finished', 'Try again after the import.');
  const members = await deps.members();
  if (!liveMemberNames(members).includes(slave))
    throw refusal(`its replica ${slave} is not alive`, `Start ${slave}, or check its network connection.`);
  return slave;
}

/** Handles `ScheduleFailoverTest`. */
export function scheduleFailoverTestHandler({
  kv,
}: Pick<EngineContext, 'kv'>): RpcHandlers['Cluster']['ScheduleFailoverTest'] {
  return async (request, { signal }) => {
    const every = parseTestInterval(request.every);
    const existing = findApp(await loadRecords(kv, signal), request.app);
    const change = (state: FailoverTestState) => withTestInterval(state, every, Date.now());
    return failoverTestRow(existing.name, await updateFailoverTest(kv, existing, change, signal));
  };
}
