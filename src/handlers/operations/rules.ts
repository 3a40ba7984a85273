import { admitOwnApp } from '../../access/deploy-requests.ts';
import { filterHistoryForTenant, MAX_LIST_LIMIT } from '../../access/response-filters.ts';
import { type AccessRules, byNameOrAll, isValidLimit, ownApp, READERS, WRITERS } from '../../access/rules.ts';

export const OPERATION_ACCESS_RULES: AccessRules = {
  Steps: { does: 'view the progress of operations', staff: READERS, tenant: ownApp },
  History: {
    does: 'read the history',
    staff: READERS,
    tenant: {
      targetApps: byNameOrAll,
      rewriteRequest: (request) =>
        request.app === '' && isValidLimit(request) ? { ...request, limit: MAX_LIST_LIMIT } : request,
      filterResponse: filterHistoryForTenant,
    },
    // The CLI reads the result of an interrupted deploy. Other entries contain commands and their output.
    deployToken: {
      admit: admitOwnApp,
      filterResponse: ({ operations = [] }, _view, { name }) => ({
        operations: operations.filter(({ by }) => by === name),
      }),
    },
  },
  Records: { does: 'compare records', staff: READERS },
  SettleRecords: { does: 'resolve record conflicts', staff: WRITERS },
};
