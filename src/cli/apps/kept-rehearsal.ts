// `--keep` of `covey up --rehearse` and `covey app update --rehearse`.
import { randomUUID } from 'node:crypto';
import { parseInterval } from '../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { keptRehearsalBranchOf } from '../../workflows/preview.ts';
import { findDeployedApp, listApps } from '../names/resolve.ts';
import { runOperationOnPeer } from '../operate.ts';
import { print } from '../output.ts';
import type { CliSession } from '../session.ts';
import { printSiteLogin } from '../up/site-access.ts';
import { DEFAULT_PREVIEW_LIFETIME, printPreview } from './preview-summary.ts';

interface PassedRehearsal {
  app: string;
  id: string;
  node: string;
}

/** Starts the rehearsed release as a private preview, and prints how to open and remove it. */
export async function keepRehearsal(session: CliSession, rehearsal: PassedRehearsal): Promise<void> {
  const name = await replaceKeptRehearsal(session, rehearsal).catch((cause: unknown) => {
    const { code, message, hint } = asCoveyError(cause);
    throw new CoveyError(code, `The rehearsal passed, but its preview failed: ${message}`, {
      cause,
      hint: `${rehearsal.app} was not changed. ${hint ?? 'To deploy without a preview, omit `--keep`.'}`,
    });
  });
  if (!session.json) print('The rehearsal is kept as a private preview without an outbound network.');
  printSiteLogin({ access: 'sign-in', password: '' }, {}, session);
  if (!session.json)
    print(`If you have no covey user, \`covey domain protect ${name}\` sets a password instead.`);
  await printPreview(name, session);
}

/** An earlier preview is removed, because its release may have migrated its data. Returns the new name. */
async function replaceKeptRehearsal(
  session: CliSession,
  { app, id, node }: PassedRehearsal,
): Promise<string> {
  const original = await findDeployedApp(app, session);
  const source = { repo: original.repo, branch: keptRehearsalBranchOf(original), wait: true };
  const hasEarlier = (await listApps(session)).some(
    ({ branch, trial }) => trial?.of === app && branch === source.branch,
  );
  if (hasEarlier)
    await runOperationOnPeer(session, clusterMethods.Destroy, { ...source, requestId: randomUUID() });
  const trial = { of: app, label: 'rehearsal', until: Date.now() + parseInterval(DEFAULT_PREVIEW_LIFETIME) };
  const request = { ...source, master: node, trial, rehearsalId: id, requestId: randomUUID() };
  return (await runOperationOnPeer(session, clusterMethods.Deploy, request)).outcome?.app ?? '';
}
