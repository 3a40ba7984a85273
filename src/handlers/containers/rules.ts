import { type AccessRules, byName, noApps, ownApp, READERS, WRITERS } from '../../access/rules.ts';

/** The app of a request stream is named in its first message. */
const appOfStartMessage = {
  targetApps: ({ start }: { start?: { app: string } | null | undefined }) => (start ? byName(start) : []),
};

export const CONTAINER_ACCESS_RULES: AccessRules = {
  Exec: { does: 'run commands in containers', staff: WRITERS, tenant: appOfStartMessage },
  Logs: { does: 'read logs', staff: READERS, tenant: ownApp },
  // An app has no record after a failed first deploy, so the handler compares the owner.
  PreviousLogs: { does: 'read logs', staff: READERS, tenant: noApps },
  Run: { does: 'run one-off containers', staff: WRITERS, tenant: appOfStartMessage },
  PortForward: { does: 'forward ports', staff: WRITERS, tenant: ownApp },
  ForwardConnection: { does: 'forward ports', staff: WRITERS, tenant: appOfStartMessage },
};
