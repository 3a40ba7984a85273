import type { ExecStart } from '../../generated/covey/v1/ExecStart.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { listApps } from '../names/resolve.ts';
import type { CliSession } from '../session.ts';

/** The exit statuses of `PROGRAM_PROBE`. Any other status means that the container has no shell. */
const FOUND = { neither: 40, onlyFirst: 41, both: 42 };

/** Checks whether two words are programs. A path as the second word may be a script of the first. */
const PROGRAM_PROBE = `command -v "$1" || exit ${FOUND.neither}
case $2 in */*) ;; *) command -v "$2" && exit ${FOUND.both} ;; esac
exit ${FOUND.onlyFirst}`;

/**
 * Moves the first word of the command to `service` if it names one. An app with a single service
 * needs no selection, so there `covey exec shop php -- artisan` must still run the program `php`,
 * even if the service has that name too.
 * @param wordsBeforeDashes how many words of the command precede `--`; undefined without `--`
 */
export async function withPositionalService(
  start: ExecStart,
  wordsBeforeDashes: number | undefined,
  session: CliSession,
): Promise<ExecStart> {
  const { app, service, container, node, argv: [first = '', ...rest] = [] } = start;
  const [second] = rest;
  if (service || container || wordsBeforeDashes === 0 || !second || second.startsWith('-')) return start;
  const { services = [] } = (await listApps(session)).find(({ name }) => name === app) ?? {};
  const selected = { ...start, service: first, argv: rest };
  const isSeparated = wordsBeforeDashes === 1;
  // For a misspelled service, the peer lists the existing ones. Another node may run only one.
  if (services.length > 1 && !node) return isSeparated || services.includes(first) ? selected : start;
  if (!services.includes(first)) return start;
  const probe = { ...selected, tty: false, argv: ['sh', '-c', PROGRAM_PROBE, 'sh', first, second] };
  const status = await exitStatusOf(probe, session);
  return status === FOUND.neither || (isSeparated && status !== FOUND.onlyFirst) ? selected : start;
}

async function exitStatusOf(
  start: ExecStart,
  { connection, signal }: CliSession,
): Promise<number | undefined> {
  const inputs = async function* () {
    yield { start };
  };
  let status: number | undefined;
  for await (const { output, exitCode } of connection.exchange(clusterMethods.Exec, inputs, { signal }))
    if (output === 'exitCode') status = exitCode;
  return status;
}
