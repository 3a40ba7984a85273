// `--rehearse` of `covey up` and `covey app update`.
import { type Command, Option } from 'commander';
import type { Progress__Output as Progress } from '../../generated/covey/v1/Progress.ts';
import type { Rehearsal } from '../../generated/covey/v1/Rehearsal.ts';
import type { RpcMethod } from '../../rpc/proto.ts';
import { askForConfirmation, runOperationOnPeer } from '../operate.ts';
import { print } from '../output.ts';
import type { CliSession } from '../session.ts';
import { keepRehearsal } from './kept-rehearsal.ts';

export interface RehearsalFlags {
  rehearse?: boolean;
  keep?: boolean;
  yes?: boolean;
}

/** @param conflicts the command's other options that a rehearsal cannot test */
export function addRehearsalFlags(command: Command, conflicts: readonly string[] = []): Command {
  const help = 'test the release on a copy of the data first, then offer to deploy it';
  const keepHelp = 'leave the tested release running as a private preview; implies `--rehearse`';
  const keep = new Option('--keep', keepHelp).implies({ rehearse: true });
  return command
    .addOption(new Option('--rehearse', help).conflicts(['plan', ...conflicts]))
    .addOption(keep.conflicts(['plan', ...conflicts]));
}

interface RehearsedRequest {
  requestId?: string;
  planOnly?: boolean;
  rehearsal?: Rehearsal | null;
}

/**
 * Rehearses a request, and asks whether to deploy it. Returns the field that deploys exactly the tested
 * release, or undefined if nothing is to be deployed.
 * @throws CoveyError `failed` if the release does not work
 */
export async function rehearseAndConfirm<Request extends RehearsedRequest>(
  session: CliSession,
  method: RpcMethod<Request, Progress>,
  request: Request,
  { yes = false, keep = false }: RehearsalFlags,
): Promise<{ rehearsalId: string } | undefined> {
  const rehearsed = { ...request, rehearsal: {}, planOnly: true };
  const { outcome } = await runOperationOnPeer(session, method, rehearsed, { hasSteps: false });
  // An update finds no newer images.
  if (!outcome?.rehearsal) return undefined;
  if (keep) await keepRehearsal(session, { ...outcome.rehearsal, app: outcome.app });
  const canAsk = process.stdin.isTTY && !session.json;
  if (yes || (canAsk && (await askForConfirmation(`Deploy the tested release of ${outcome.app}?`, session))))
    return { rehearsalId: outcome.rehearsal.id };
  if (!session.json)
    print(
      `Nothing was deployed.${canAsk ? '' : ' Add `--yes` to deploy a release that passes the rehearsal.'}`,
    );
  return undefined;
}
