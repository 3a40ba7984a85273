import type { ClaimContext } from '../../app/claims.ts';
import { type NamedRecord, parseRecord } from '../../app/record.ts';
import { type AppRecords, type ExistingRecord, loadRecords } from '../../cluster/records.ts';
import { redactError, type TenantViewer, tenantViewOf } from '../../cluster/tenant-view.ts';
import type { Kv } from '../../consul/kv.ts';
import { loadUncommittedRecords } from '../journal.ts';
import type { Performer } from '../runner.ts';
import { checkClaimConflicts } from './conflicts.ts';
import { resolveFileServers } from './file-servers.ts';
import { checkSplitHosts } from './split-hosts.ts';

/** The claims of a new record, and the state that they were first checked against. */
export interface ClaimsRecheck {
  /** The step that announces the record to other operations once it is in the journal. */
  stepId: string;
  app: NamedRecord;
  claimContext: ClaimContext;
  /** The records at the time of the first check. */
  records: AppRecords;
  /** Names of the live members. */
  live: readonly string[];
  /** Set if errors must be redacted for a tenant. */
  viewer: TenantViewer | undefined;
}

/**
 * Returns a performer that checks the claims again before it runs the step `stepId`, because other
 * apps may have claimed the same names while the images were built. Nothing has been stopped yet.
 * The step is in the journal by then, so of two competing operations at least one sees the other.
 */
export function withClaimsRecheck(performer: Performer, kv: Kv, claims: ClaimsRecheck): Performer {
  return {
    ...performer,
    run: async (step, options) => {
      if (step.id === claims.stepId) await assertStillUnclaimed(kv, claims, options.signal);
      return performer.run(step, options);
    },
  };
}

async function assertStillUnclaimed(
  kv: Kv,
  { app, claimContext, records, live, viewer }: ClaimsRecheck,
  signal: AbortSignal,
): Promise<void> {
  const others = (await changedApps(kv, records.readable, signal)).filter(({ name }) => name !== app.name);
  const serverAddresses = await resolveFileServers(app, others, signal);
  try {
    for (const other of others) checkClaimConflicts(app, [other], [], { ...claimContext, serverAddresses });
    await checkSplitHosts(app, others, { kv, old: claimContext.before, live, signal });
  } catch (thrown) {
    const apps = [...records.readable, ...records.unreadable, ...others];
    throw viewer ? redactError(thrown, tenantViewOf(viewer, apps).redact) : thrown;
  }
}

/** Returns the records that changed since `known` was read, and those about to be committed. */
async function changedApps(
  kv: Kv,
  known: readonly ExistingRecord[],
  signal: AbortSignal,
): Promise<ExistingRecord[]> {
  // Journals first: an operation that commits between the two reads is then among the records.
  const coming = [...(await loadUncommittedRecords(kv, signal))].map(([name, text]) => ({
    name,
    record: parseRecord(name, text),
    index: 0,
  }));
  const indexes = new Map(known.map(({ name, index }) => [name, index]));
  const { readable } = await loadRecords(kv, signal);
  return [...readable.filter(({ name, index }) => indexes.get(name) !== index), ...coming];
}
