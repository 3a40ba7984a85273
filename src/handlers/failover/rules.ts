import { type AccessRules, ownApp, READERS, WRITERS } from '../../access/rules.ts';

export const FAILOVER_ACCESS_RULES: AccessRules = {
  Failover: { does: 'read the failover settings of apps', staff: READERS, tenant: ownApp },
  SetFailover: { does: 'change the failover settings of apps', staff: WRITERS, tenant: ownApp },
  TestFailover: { does: 'test the failover of apps', staff: WRITERS, tenant: ownApp },
  ScheduleFailoverTest: { does: 'schedule failover tests', staff: WRITERS, tenant: ownApp },
};
