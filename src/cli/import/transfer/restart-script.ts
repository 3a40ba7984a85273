import { shellQuote } from '../../../lib/shell-quote.ts';
import type { HostContainer } from '../discover/containers.ts';

type RecordedContainer = Pick<HostContainer, 'id' | 'restartPolicy'>;

/**
 * Compose allows only letters, digits, `-` and `_` in a project's name, but a label can be
 * anything.
 */
export const restartScriptPath = (project: string): string =>
  `.covey-import/restart-${project.replace(/[^\w-]/g, '_')}.sh`;

const MAX_HEALTH_WAIT_SECONDS = 60;

const APP_LINE = /^# app: (\S+)$/m;

/** Returns the app into which the project of a restart script was being imported. */
export const appOfRestartScript = (script: string): string | undefined => APP_LINE.exec(script)?.[1];

/**
 * Returns the shell script that undoes the stop of the old app, and then removes itself. It is
 * stored on the old host, so that it outlives the CLI and works without it.
 * @param stopOrder the containers that are running
 */
export function renderRestartScript(
  app: string,
  all: readonly RecordedContainer[],
  stopOrder: readonly (readonly RecordedContainer[])[],
): string {
  const policies = all
    .filter(({ restartPolicy }) => restartPolicy !== 'no')
    .map(({ id, restartPolicy }) => ['apply', 'update', `--restart=${restartPolicy}`, id]);
  const starts = stopOrder
    .toReversed()
    .flatMap((group, index) => [
      ...group.map(({ id }) => ['apply', 'start', id]),
      ...(index === stopOrder.length - 1 ? [] : group.map(({ id }) => ['await_health', id])),
    ]);
  return `#!/bin/sh
# Restarts the containers that \`covey app import\` stopped, and restores their restart policies.
# Do not run it while the app runs in the cluster.
# app: ${app}
trap '' HUP PIPE
status=0
# A container that was removed or replaced in the meantime is skipped.
existing=$(docker ps --all --quiet --no-trunc) || exit
apply() {
  for id; do :; done
  case $existing in *"$id"*) docker "$@" >/dev/null || status=1 ;; esac
}
# A service may exit if its database does not accept connections yet.
waited=0
await_health() {
  while [ "$waited" -lt ${MAX_HEALTH_WAIT_SECONDS} ] && [ -n "$(docker ps --quiet --filter "id=$1" --filter health=starting)" ]; do
    sleep 1
    waited=$((waited + 1))
  done
}
${[...policies, ...starts].map((argv) => argv.map(shellQuote).join(' ')).join('\n')}
[ "$status" = 0 ] && rm -f -- "$0"
`;
}
