import type { NamedRecord } from '../../app/record.ts';
import { createWarning } from '../../lib/warnings.ts';
import { type CopySource, cloneLocalApp, currentContentsOf, type LocalAppDeps } from '../containers/index.ts';

/**
 * Returns the source of a failover test: the replicas, the release and the images that this node has
 * as the app's slave. It only reads them, takes no lock, and fetches nothing from the master.
 */
export function replicaSource(deps: LocalAppDeps, existing: NamedRecord): CopySource {
  const { node } = deps;
  const { name: app } = existing;
  return {
    app,
    term: 'failover test',
    origin: `The replica of ${app} on ${node}`,
    hints: {
      release: `Run \`covey app show ${app}\` to see why. If it reports no problem, deploy the app again.`,
      variables: 'Restore them with `covey backup restore --consul`.',
      secret: (name) => `Run \`covey secret set ${app} ${name}\`.`,
      response:
        'A real failover would probably have the same fault, unless the app needs the internet or a host path to start. ' +
        'See docs/guides/test-failover.md.',
    },
    // A failover, a move or a deploy brings an app up with these steps.
    yieldsTo: ['adopt', 'start', 'beside'],
    async load({ directory, assertFreeSpace }, signal) {
      await assertFreeSpace(0);
      return currentContentsOf(
        deps,
        existing,
        await cloneLocalApp(deps, existing, directory, signal),
        signal,
      );
    },
    missingPathWarning: (path) =>
      createWarning('failover-test-lacks-path', {
        subject: path,
        message: `The host path ${path} is not replicated, so the failover test runs without its contents.`,
      }),
  };
}
