import { basename } from 'node:path';

const SERVER_PROGRAM =
  /^(postgres|mysqld(_safe)?|mariadbd(-safe)?|mongod|(redis|valkey|keydb)-server|memcached|cassandra|sqlservr)$/;

export const isServerProgram = (program: string): boolean => SERVER_PROGRAM.test(program);

/** The script of an official image, which initializes the data and then runs its arguments. */
const IMAGE_ENTRYPOINT = /entrypoint(\.sh)?$/;

/** An image runs a script that is not executable with a shell. */
const SHELL = /(^|\/)(ba)?sh$/;

const LOCAL_ONLY =
  /skip[-_]networking|(listen_addresses=|bind([-_]address|_ip)?[= ])(''|""|localhost|127\.0\.0\.1)?( -|$)/;

/** The last word of the commands that start a server without naming it, such as Bitnami's. */
const START_SCRIPT = /^\/.*(entrypoint|\/run)\.sh$/;

interface ContainerCommand {
  Entrypoint?: string | readonly string[] | null | undefined;
  Cmd?: readonly string[] | null | undefined;
}

/**
 * Whether the command of a container with a database port starts a server that other containers can reach.
 * @param mountTargets the mounted paths. A script in them is the user's, such as a backup job.
 */
export function runsDatabaseServer(
  { Entrypoint, Cmd }: ContainerCommand,
  mountTargets: readonly string[],
): boolean {
  const words = [Entrypoint ?? [], Cmd ?? []].flat();
  const last = words.at(-1) ?? '';
  if (words.length <= 2 && START_SCRIPT.test(last))
    return !mountTargets.some((target) => `${last}/`.startsWith(`${target}/`));
  const scriptIndex = SHELL.test(words[0] ?? '') ? 1 : 0;
  const hasScript = IMAGE_ENTRYPOINT.test(words[scriptIndex] ?? '');
  const [program = ''] = words.slice(hasScript ? scriptIndex + 1 : 0);
  // The scripts pass arguments that start with an option to their server.
  const isServer = isServerProgram(basename(program)) || (hasScript && program.startsWith('-'));
  return isServer && !LOCAL_ONLY.test(words.join(' '));
}
