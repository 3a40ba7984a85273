import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { AppRecord } from '../../../app/record.ts';
import { loadRecord, loadRecords } from '../../../cluster/records.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { runOperation } from '../../../engine/operations/operation.ts';
import type { OperationRequest } from '../../../engine/operations/request.ts';
import { ruleChangeOf } from '../../../engine/operations/rule-change.ts';
import { createPlanBuilder } from '../../../engine/plan.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { withRulesOfOriginal } from './copies.ts';

/**
 * Gives the previews of `request.app` the rules that the app has just got, each in an operation of its own.
 * @throws CoveyError the first error, after all previews were tried
 */
export async function protectPreviews(
  deps: EngineContext,
  request: OperationRequest,
  { previous, original }: { previous: AppRecord; original: AppRecord },
): Promise<void> {
  const { readable } = await loadRecords(deps.kv, request.signal);
  const previews = readable.filter(({ record }) => record.trial?.of === request.app).map(({ name }) => name);
  const results = await Promise.allSettled(
    previews.map((app) => {
      const own = {
        ...request,
        app,
        kind: 'protect' as const,
        requestId: randomUUID(),
        wait: true,
        emit: () => undefined,
      };
      return runOperation(deps, own, async (operation) => {
        const existing = await loadRecord(deps.kv, app, operation.signal);
        if (existing === undefined) return;
        const record = withRulesOfOriginal(existing.record, previous, original);
        if (isDeepStrictEqual(record, existing.record)) return;
        const steps = createPlanBuilder(deps.node);
        steps.commit(`apply the rules of ${request.app}`);
        const plan = { app, operation: 'protect', steps: steps.list, warnings: [] } as const;
        await operation.execute(
          plan,
          existing,
          ruleChangeOf(existing.record, record),
          record.deploy_id ?? '',
        );
      });
    }),
  );
  for (const [index, result] of results.entries()) {
    if (result.status === 'fulfilled') continue;
    const { code, message } = asCoveyError(result.reason);
    const preview = previews[index] ?? '';
    throw new CoveyError(
      code,
      joinSentences([`${request.app} has the rule, but its preview ${preview} does not.`, message]),
      {
        cause: result.reason,
        hint: `Give ${preview} the same rule, or run \`covey app destroy ${shellQuote(preview)}\`.`,
      },
    );
  }
}
