import type { NamedRecord } from '../../app/record.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { type ExistingRecord, findApp, loadRecords } from '../../cluster/records.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import {
  assertMemoryForCopy,
  type CopyOptions,
  type CopyResult,
  type RunCopy,
  streamCopyEvents,
} from '../containers/index.ts';
import { loadAppOwner } from '../tenants/index.ts';
import { type ReplicaSourceDeps, replicaSource } from './replica-source.ts';
import { type FailoverTestState, updateFailoverTest } from './test-state.ts';

interface TestReplicaDeps extends ReplicaSourceDeps, Pick<ClusterContext, 'kv' | 'memory' | 'logger'> {
  runCopy: RunCopy;
}

/**
 * Handles the Peer call `TestReplica`, which runs a failover test on the app's slave. The slave
 * records the result itself, so a broken connection to it is never mistaken for a failed test.
 */
export function testReplicaHandler(deps: TestReplicaDeps): RpcHandlers['Peer']['TestReplica'] {
  const { node, kv, logger } = deps;
  const testedApps = new Set<string>();

  async function recordResult(
    { name, record }: NamedRecord,
    result: Pick<NonNullable<FailoverTestState['last']>, 'took' | 'found' | 'error'>,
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

  async function runAndRecord(existing: ExistingRecord, options: CopyOptions): Promise<CopyResult> {
    const { signal } = options;
    let result: CopyResult;
    try {
      const source = replicaSource(deps, existing);
      assertMemoryForCopy(deps, source);
      const tenant = await loadAppOwner(deps, existing, undefined, signal);
      result = await deps.runCopy({ ...source, tenant }, options);
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      // A test that was cancelled or has yielded shows nothing about the replica.
      if (!signal.aborted && code !== 'locked')
        await recordResult(existing, { error: singleLine(message) }, signal).catch((cause) =>
          logger.warn(
            { app: existing.name },
            `Cannot record a failover test: ${asCoveyError(cause).message}`,
          ),
        );
      throw thrown;
    }
    await recordResult(existing, { took: result.took, found: result.found }, signal);
    return result;
  }

  return ({ app }, { signal }) =>
    streamCopyEvents(async (report) => {
      const existing = findApp(await loadRecords(kv, signal), app);
      const { name, record } = existing;
      if (record.slave !== node)
        throw new CoveyError('refused', `${node} is no longer the slave of ${name}.`, {
          hint: `Run \`covey failover test ${name}\` again.`,
        });
      if (testedApps.has(name))
        throw new CoveyError('locked', `A failover test of ${name} is already running on ${node}.`, {
          hint: `Run \`covey failover show ${name}\` afterwards to see its result.`,
        });
      testedApps.add(name);
      try {
        return await runAndRecord(existing, { signal, report });
      } finally {
        testedApps.delete(name);
      }
    });
}
