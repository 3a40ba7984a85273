import type { Memory } from '../../src/cluster/memory.ts';
import type { Problem } from '../../src/generated/covey/v1/Problem.ts';
import type { StatusReply } from '../../src/generated/covey/v1/StatusReply.ts';
import { verificationRows } from '../../src/handlers/backups/list-backups.ts';
import { backupProblemSource } from '../../src/handlers/backups/problems.ts';
import { certificateProblemSource } from '../../src/handlers/certificates/problems.ts';
import { handoverProblemSource } from '../../src/handlers/failover/handover-readiness.ts';
import { failoverProblemSource } from '../../src/handlers/failover/readiness.ts';
import { followProblemSource } from '../../src/handlers/follow/problems.ts';
import { recordProblemSource } from '../../src/handlers/operations/disputes.ts';
import { releaseWriteProblems } from '../../src/handlers/releases/writes/release-writes.ts';
import { maintenanceProblemSource } from '../../src/handlers/routes/maintenance.ts';
import { createProblemTimes } from '../../src/handlers/status/problem-times.ts';
import { statusHandler } from '../../src/handlers/status/status.ts';
import { volumeProblemSource } from '../../src/handlers/volumes/volumes.ts';
import { fakeKv } from './fake-kv.ts';
import type { FakeMemory } from './memory.ts';

/** Returns the reply of the Status handler on `node`. */
export function statusFrom(
  memory: Memory & Partial<FakeMemory>,
  node = 'n1',
  problemTimes = createProblemTimes(),
  { ifLost = '', tenantNodes = [] as string[], kv = fakeKv() } = {},
): Promise<StatusReply> {
  const { signal } = new AbortController();
  const { follows = () => new Map(), backups = () => undefined } = memory;
  // The order is irrelevant, because the handler sorts the problems.
  const sources = () => [
    backupProblemSource(backups),
    certificateProblemSource,
    failoverProblemSource,
    handoverProblemSource,
    followProblemSource(follows, ({ name }) => ({ name, user: name, role: 'admin' })),
    maintenanceProblemSource,
    recordProblemSource,
    releaseWriteProblems,
    volumeProblemSource,
  ];
  const verifications = () => verificationRows(backups());
  return statusHandler({
    node,
    kv,
    memory,
    problemTimes,
    sources,
    verifications,
    failoverTests: () => new Map(),
    backedUpAt: (app) => backups()?.last.get(app)?.good?.at,
    allowedNodes: () => tenantNodes,
    trafficSources: () => [],
  })({ ifLost }, { signal, caller: { name: node, role: 'peer' } });
}

/** Returns "REASON APP NODE VOLUME SUBJECT" for each problem, without the empty fields. */
export const identities = (problems: readonly Problem[] = []): string[] =>
  problems.map(({ reason, app, node, volume, subject }) =>
    [reason, app, node, volume, subject].filter(Boolean).join(' '),
  );
