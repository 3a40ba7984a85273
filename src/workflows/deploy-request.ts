import type { DeployRequest__Output as DeployRequest } from '../generated/covey/v1/DeployRequest.ts';

/** The defaults of a `Deploy` request, for callers that invoke the handler without gRPC. */
export const DEPLOY_REQUEST_DEFAULTS = {
  master: '',
  slave: '',
  update: false,
  wait: false,
  planOnly: false,
  fromReplica: false,
  sameCommit: false,
  newestImages: false,
  imageDigests: [],
  trial: null,
  noSlave: false,
  discardWrites: false,
  convertDatabases: false,
  open: [],
  rehearsal: null,
  rehearsalId: '',
  settings: '',
} as const satisfies Partial<DeployRequest>;
