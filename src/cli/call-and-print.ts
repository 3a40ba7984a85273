import type { Command } from 'commander';
import { clusterMethods, type RpcMethod } from '../rpc/proto.ts';
import { EXIT_PROBLEMS } from './exit.ts';
import { type AppLookup, resolveAppName } from './names/resolve.ts';
import { print, printJson } from './output.ts';
import { type CliSession, withPeer } from './session.ts';

/** The calls about one app that change nothing. They accept any unique prefix of its name. */
const READ_ONLY = [
  'App',
  'Backups',
  'History',
  'Outdated',
  'Releases',
  'Render',
  'SiteCertificates',
  'Snapshots',
  'Volumes',
] as const;

/** Calls a peer and prints the reply. The request's `app` may be a short name. */
export async function callAndPrint<Request extends object, Reply>(
  command: Command,
  method: RpcMethod<Request, Reply>,
  request: NoInfer<Request>,
  format: (reply: Reply) => string,
  options: {
    /** If it returns true, the command exits with 1. Default: the reply lists a problem. */
    hasProblems?: (reply: Reply) => boolean;
    /** In milliseconds, for calls that may take longer than the default deadline. */
    deadline?: number;
    localPeerOnly?: boolean; // no fallback to other nodes' peers
    lookup?: AppLookup;
    /** The text is a message and not a table, so the names in it are shortened. */
    isMessage?: boolean;
  } = {},
): Promise<void> {
  const { hasProblems = listsProblem, deadline, localPeerOnly = false, isMessage = false } = options;
  const isReadOnly = READ_ONLY.some((name) => clusterMethods[name].path === method.path);
  const lookup: AppLookup = { prefix: isReadOnly ? 'any' : 'word', ...options.lookup };
  const work = async (session: CliSession) => {
    const { connection, signal, json } = session;
    const reply = await connection.call(method, await withFullAppName(request, session, lookup), {
      signal,
      deadline,
    });
    const text = json ? '' : format(reply);
    if (json) printJson(reply);
    else if (text !== '') print(isMessage ? await session.shorten(text) : text);
    if (hasProblems(reply)) process.exitCode = EXIT_PROBLEMS;
  };
  await withPeer(command, work, { localPeerOnly });
}

function listsProblem(reply: unknown): boolean {
  const { problems: problemList = [], problem = '' } = reply as {
    problems?: readonly string[];
    problem?: string;
  };
  return problemList.length > 0 || problem !== '';
}

/** Returns the request with the full name in its `app` field, if it has that field. */
export async function withFullAppName<Request extends object>(
  request: Request,
  session: CliSession,
  lookup: AppLookup = {},
): Promise<Request> {
  if (!('app' in request) || typeof request.app !== 'string') return request;
  return { ...request, app: await resolveAppName(request.app, session, lookup) };
}
