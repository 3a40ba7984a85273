import { lockKey } from '../../app/keys.ts';
import type { NamedRecord } from '../../app/record.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { type ExistingRecord, findApp, loadRecords } from '../../cluster/records.ts';
import type { Locks } from '../../consul/lock.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import { pollFor } from '../../lib/retry.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import {
  assertMemoryForCopy,
  type CopyOptions,
  type CopyResult,
  type LocalAppDeps,
  type ReplicaComparison,
  type RunCopy,
  streamCopyEvents,
} from '../containers/index.ts';
import { loadAppOwner } from '../tenants/index.ts';
import { type CompareDeps, compareReplicas } from './compare-replica.ts';
import { replicaSource } from './replica-source.ts';
import { type FailoverTestState, updateFailoverTest } from './test-state.ts';

interface TestReplicaDeps extends LocalAppDeps, CompareDeps, Pick<ClusterContext, 'memory'> {
  runCopy: RunCopy;
  locks: Pick<Locks, 'holder'>;
}

/** How often a test starts at most, if other apps keep interrupting it. */
const MAX_ATTEMPTS = 5;

/** An operation that takes longer has long since started its app, so the test then continues. */
const OPERATION_WAIT = { intervalMs: 500, timeoutMs: 10 * MINUTE_MS };

/**
 * Handles the Peer call `TestReplica`, which runs a failover test on the app's slave. The slave
 * records the result itself, so a broken connection to it is never mistaken for a failed test.
 */
export function testReplicaHandler(deps: TestReplicaDeps): RpcHandlers['Peer']['TestReplica'] {
  const { node, kv, locks, logger } = deps;
  const testedApps = new Set<string>();

  async function recordResult(
    { name, record }: NamedRecord,
    result: Pick<NonNullable<FailoverTestState['last']>, 'took' | 'found' | 'error' | 'comparison'>,
    signal: AbortSignal,
  ): Promise<void> {
    const current = (await loadRecords(kv, signal)).readable.find((each) => each.name === name);
    // The test holds no lock, so the app may have been destroyed, renamed or created again.
    if (current === undefined || current.record.created_at !== record.created_at) return;
    // A deploy or a change of the slave may have removed the files that the test was reading.
    const hasChanged = current.record.deploy_id !== record.deploy_id || current.record.slave !== node;
    if (result.error && hasChanged) return;
    const last = { when: Date.now(), node, ...result };
    await updateFailoverTest(kv, current, (state) => ({ ...state, last }), signal);
  }

  async function runAndRecord(
    existing: ExistingRecord,
    comparison: ReplicaComparison,
    options: CopyOptions,
    onYield: (app: string) => void,
  ): Promise<CopyResult> {
    const { signal } = options;
    let result: CopyResult;
    try {
      const source = replicaSource(deps, existing);
      assertMemoryForCopy(deps, source);
      const tenant = await loadAppOwner(deps, existing, undefined, signal);
      result = await deps.runCopy({ ...source, tenant, onYield }, options);
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      // A test that was cancelled or has yielded shows nothing about the replica.
      if (!signal.aborted && code !== 'locked')
        await recordResult(existing, { error: singleLine(message), comparison }, signal).catch((cause) =>
          logger.warn(
            { app: existing.name },
            `Cannot record a failover test: ${asCoveyError(cause).message}`,
          ),
        );
      throw thrown;
    }
    await recordResult(existing, { took: result.took, found: result.found, comparison }, signal);
    return { ...result, comparison };
  }

  async function loadReplicatedApp(app: string, signal: AbortSignal): Promise<ExistingRecord> {
    const existing = findApp(await loadRecords(kv, signal), app);
    if (existing.record.slave === node) return existing;
    throw new CoveyError('refused', `${node} is no longer the replica of ${existing.name}.`, {
      hint: `Run \`covey failover test ${existing.name}\` again.`,
    });
  }

  /** Repeats a test that has yielded to other apps, once their operations have finished. */
  async function runUntilFinished(app: string, options: CopyOptions): Promise<CopyResult> {
    const { signal, report } = options;
    // This comes first, because damaged data may keep the copy from starting.
    const comparison = await compareReplicas(deps, await loadReplicatedApp(app, signal), options);
    for (let attempt = 1; ; attempt++) {
      const existing = await loadReplicatedApp(app, signal);
      const starting = new Set<string>();
      try {
        return await runAndRecord(existing, comparison, options, (other) => starting.add(other));
      } catch (thrown) {
        const hasYielded = asCoveyError(thrown).code === 'locked' && starting.size > 0;
        if (!hasYielded || starting.has(app) || attempt === MAX_ATTEMPTS) throw thrown;
      }
      // A tenant must not learn the names of other apps.
      report('load', `another app is starting on ${node}, so the test is repeated afterwards`);
      for (const other of starting) {
        const isUnlocked = async () =>
          (await locks.holder(lockKey(other), signal)) === undefined || undefined;
        await pollFor(isUnlocked, OPERATION_WAIT, signal);
      }
    }
  }

  return ({ app }, { signal }) =>
    streamCopyEvents(async (report) => {
      const { name } = await loadReplicatedApp(app, signal);
      if (testedApps.has(name))
        throw new CoveyError('locked', `A failover test of ${name} is already running on ${node}.`, {
          hint: `Run \`covey failover show ${name}\` afterwards to see its result.`,
        });
      testedApps.add(name);
      try {
        return await runUntilFinished(name, { signal, report });
      } finally {
        testedApps.delete(name);
      }
    });
}
