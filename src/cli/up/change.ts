import type { Command } from 'commander';
import type { SettingsReply__Output as SettingsReply } from '../../generated/covey/v1/SettingsReply.ts';
import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import { loadAppSettings, resolveAppName } from '../names/resolve.ts';
import { openOption, PLAN_HELP, REQUEST_ID_HELP, WAIT_HELP } from '../options.ts';
import { type CliSession, withPeer } from '../session.ts';
import { deployWithSettings, type UpOperationFlags } from './deploy.ts';

/** Adds the flags of every command that deploys through `Up`. */
export function addUpOperationFlags(command: Command): Command {
  return command
    .option('-y, --yes', 'accept the default answer to each question, and skip the confirmation')
    .option('--plan', PLAN_HELP)
    .option('--wait', WAIT_HELP)
    .option('--request-id <id>', REQUEST_ID_HELP);
}

/** A changed domain or variable can open an entrance, which needs consent. */
export const addSettingChangeFlags = (command: Command): Command =>
  addUpOperationFlags(command).addOption(openOption());

/** Changes the settings of an existing app, and deploys its running commit with them. */
export async function runSettingsChange(
  command: Command,
  app: string,
  changesFor: (stored: SettingsReply, session: CliSession) => UpRequest | Promise<UpRequest>,
): Promise<void> {
  await withPeer(command, async (session) => {
    const name = await resolveAppName(app, session);
    const stored = await loadAppSettings(name, session);
    if (!stored.hasSettings) throw noSettingsError(name);
    const { open } = command.opts<{ open?: string[] }>();
    const request = { ...(open && { open }), ...(await changesFor(stored, session)), app: name };
    await deployWithSettings(session, request, { ...command.opts<UpOperationFlags>(), stored });
  });
}

const noSettingsError = (app: string): CoveyError =>
  new CoveyError(
    'refused',
    `${app} has no settings, because \`covey app deploy\` or \`covey app push\` created it.`,
    {
      hint: `Run \`covey app adopt ${app}\` to convert it with its data, or edit its compose file.`,
    },
  );
