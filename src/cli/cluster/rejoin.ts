import { loadCliEnvironment } from '../../config/cli-environment.ts';
import { exclusionFile, rejoinRequestFile } from '../../config/exclusion-files.ts';
import { CoveyError } from '../../lib/errors.ts';
import { pathExists, writeIfChanged } from '../../lib/files.ts';
import { pollUntil } from '../../lib/retry.ts';
import { print, printJson } from '../output.ts';

const REJOIN_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 250;

/** Requests that the peer on this machine joins the recovered cluster, and waits for it. */
export async function rejoinCluster({ json }: { json: boolean }, signal: AbortSignal): Promise<void> {
  const { stateDir } = loadCliEnvironment();
  const isExcluded = () => pathExists(exclusionFile(stateDir));
  if (!(await isExcluded()))
    throw new CoveyError('refused', 'This machine is not a node that `covey cluster recover` has excluded.', {
      hint: 'Run the command on the node that was lost. Its peer must be running and able to reach a survivor.',
    });
  await writeIfChanged(rejoinRequestFile(stateDir), '');
  const times = { intervalMs: POLL_INTERVAL_MS, timeoutMs: REJOIN_TIMEOUT_MS };
  if (!(await pollUntil(async () => !(await isExcluded()), times, signal)))
    throw new CoveyError('timeout', 'This node has not rejoined the cluster yet. Its peer keeps trying.', {
      hint: 'Run `docker logs --tail 20 covey-peer` to find the cause.',
    });
  if (json) printJson({ rejoined: true });
  else print('This node is joining the recovered cluster. Run `covey status` to check it.');
}
