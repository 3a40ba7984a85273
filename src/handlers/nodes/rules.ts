import { filterNodesForTenant } from '../../access/response-filters.ts';
import { type AccessRules, ADMINS_ONLY, anyRequest, noApps, READERS, WRITERS } from '../../access/rules.ts';

export const NODE_ACCESS_RULES: AccessRules = {
  Nodes: {
    does: 'list nodes',
    staff: READERS,
    tenant: { ...noApps, filterResponse: filterNodesForTenant },
    deployToken: { ...anyRequest, filterResponse: filterNodesForTenant },
  },
  Leave: { does: 'make nodes leave the cluster', staff: WRITERS },
  RecoverCluster: { does: 'recover the cluster', staff: ADMINS_ONLY },
  RemoveNode: { does: 'remove nodes', staff: WRITERS },
  Cordon: { does: 'cordon nodes', staff: WRITERS },
};
