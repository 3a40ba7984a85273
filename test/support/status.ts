import type { Memory } from '../../src/cluster/memory.ts';
import type { Problem } from '../../src/generated/covey/v1/Problem.ts';
import type { StatusReply } from '../../src/generated/covey/v1/StatusReply.ts';
import { createProblemTimes } from '../../src/handlers/status/problem-times.ts';
import { statusHandler } from '../../src/handlers/status/status.ts';

/** Returns the reply of the Status handler on `node`. */
export function statusFrom(
  memory: Memory,
  node = 'n1',
  problemTimes = createProblemTimes(),
): Promise<StatusReply> {
  const { signal } = new AbortController();
  return statusHandler({ node, memory, problemTimes })({}, { signal, caller: { name: node, role: 'peer' } });
}

/** Returns "REASON APP NODE VOLUME SUBJECT" for each problem, without the empty fields. */
export const identities = (problems: readonly Problem[] = []): string[] =>
  problems.map(({ reason, app, node, volume, subject }) =>
    [reason, app, node, volume, subject].filter(Boolean).join(' '),
  );
