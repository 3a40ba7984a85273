import type { AppRecord } from '../../../app/record.ts';
import { recordUpdateOf } from '../../../engine/operations/change.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';

/**
 * Returns an operation that adds fields to the record that a deploy commits. `fieldsFor` gets that
 * record once the release is planned.
 */
export function withRecordFields(
  operation: AppOperation,
  fieldsFor: (record: AppRecord) => Partial<AppRecord>,
): AppOperation {
  return {
    ...operation,
    execute: (plan, existing, change, deployId) => {
      const update = recordUpdateOf(change);
      const completed = update && { ...update, record: { ...update.record, ...fieldsFor(update.record) } };
      return operation.execute(plan, existing, completed ?? change, deployId);
    },
  };
}
