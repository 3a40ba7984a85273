// The commands that change one setting of an app with a call of its own.
import type { Command } from 'commander';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import type { RpcMethod } from '../rpc/proto.ts';
import { resolveAppName } from './names/resolve.ts';
import { runOperationOnPeer } from './operate.ts';
import { PLAN_HELP, WAIT_HELP } from './options.ts';
import { type CliSession, withPeer } from './session.ts';

export const addConfigureFlags = (command: Command): Command =>
  command.option('--plan', PLAN_HELP).option('--wait', WAIT_HELP);

/**
 * Runs the call for the app `name`, with the command's `--plan` and `--wait`.
 * @param report prints the new value. It is skipped for a plan and with `--json`.
 */
export function runConfiguration<Request extends { app?: string; planOnly?: boolean; wait?: boolean }>(
  command: Command,
  name: string,
  method: RpcMethod<Request, Progress>,
  fieldsOf: (session: CliSession, app: string) => NoInfer<Request> | Promise<NoInfer<Request>>,
  report?: (session: CliSession, app: string, fields: NoInfer<Request>) => Promise<void>,
): Promise<void> {
  const { plan: planOnly = false, wait = false } = command.opts<{ plan?: boolean; wait?: boolean }>();
  return withPeer(command, async (session) => {
    const app = await resolveAppName(name, session);
    const fields = await fieldsOf(session, app);
    await runOperationOnPeer(session, method, { ...fields, app, planOnly, wait });
    if (!planOnly && !session.json) await report?.(session, app, fields);
  });
}
