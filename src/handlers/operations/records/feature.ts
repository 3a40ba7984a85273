import type { Core, Feature } from '../../feature.ts';
import { recordProblemSource, recordsHandler, settleRecordsHandler } from './disputes.ts';
import { RECORD_ACCESS_RULES } from './rules.ts';

/**
 * `covey records`: reports and resolves conflicts between Consul's records and the last known ones.
 */
export function recordsFeature({ engine }: Core): Feature {
  return {
    rules: RECORD_ACCESS_RULES,
    handlers: { Cluster: { Records: recordsHandler(engine), SettleRecords: settleRecordsHandler(engine) } },
    problems: recordProblemSource,
  };
}
