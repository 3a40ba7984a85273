// Reports nodes that need `covey cluster reboot` or `covey cluster upgrade`.

import { join } from 'node:path';
import { z } from 'zod';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { type Check, combineFindings, type Finding, okFinding, warningFinding } from '../../lib/check.ts';
import { readIfExists } from '../../lib/files.ts';
import {
  describeUnsupportedNodes,
  type NodeVersion,
  OLDEST_PEER_VERSION,
  UPGRADE_PATH_HINT,
} from '../../lib/peer-versions.ts';
import type { ProblemSource } from '../feature.ts';

/** The file that node/os-updates writes on the host. The peer's container has no access to apt. */
const reportSchema = z.object({
  securityUpdates: z.number().int().min(0),
  rebootRequired: z.boolean(),
  listsRefreshed: z.boolean(),
});

export const osUpdatesCheck = (stateDir: string): Check => ({
  name: 'os updates',
  hint: 'Run `systemctl start covey-os-updates` to count the updates again.',
  async run() {
    const text = await readIfExists(join(stateDir, 'os-updates.json'));
    return text
      ? describeUpdates(reportSchema.parse(JSON.parse(text)))
      : okFinding('covey-os-updates.timer has not counted the updates since the boot');
  },
});

function describeUpdates({
  securityUpdates,
  rebootRequired,
  listsRefreshed,
}: z.output<typeof reportSchema>): Finding {
  const fix = `Run \`covey cluster reboot${securityUpdates > 0 ? ' --update' : ''}\` on your own machine.`;
  const findings = [okFinding('no security updates are pending')];
  if (securityUpdates > 0) findings.push(warningFinding(`pending security updates: ${securityUpdates}`, fix));
  if (rebootRequired) findings.push(warningFinding('reboot required', fix));
  if (!listsRefreshed)
    findings.push(
      warningFinding(
        'the package lists cannot be refreshed, so updates may be missed',
        'Run `apt-get update` to find the cause.',
      ),
    );
  return { ...combineFindings(findings), osUpdates: { securityUpdates, rebootRequired } };
}

/** The finding is only a warning, because an upgrade or a repair of this node waits until it has no error. */
export const peerVersionsCheck = (listNodes: () => readonly NodeVersion[]): Check => ({
  name: 'versions',
  hint: 'Run `covey version` to list the versions of the nodes.',
  async run() {
    const message = describeUnsupportedNodes(listNodes());
    return message
      ? warningFinding(message, UPGRADE_PATH_HINT)
      : okFinding(`no node is older than ${OLDEST_PEER_VERSION}`);
  },
});

export const mixedVersionsSource: ProblemSource = ({ nodes }) => {
  const unsupported = describeUnsupportedNodes(
    nodes.map(({ name = '', version = '' }) => ({ name, version })),
  );
  if (unsupported) {
    const message = `${unsupported} Apps keep running, but deploys and most other changes are rejected.`;
    return [[statusProblem('peer-too-old', { message, fix: UPGRADE_PATH_HINT })]];
  }
  const byVersion = Map.groupBy(
    nodes.filter(({ version }) => version),
    ({ version, commit }) => (commit ? `${version} (${commit})` : version),
  );
  if (byVersion.size < 2) return [];
  const groups = [...byVersion].map(
    ([version, members]) => `${version} on ${members.map(({ name }) => name).join(', ')}`,
  );
  const message = `The nodes run different versions of covey: ${groups.join('; ')}.`;
  return [
    [statusProblem('mixed-versions', { message, fix: 'Run `covey cluster upgrade` with the newest CLI.' })],
  ];
};
