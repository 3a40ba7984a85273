import { NODE_ARCHITECTURE } from '../../../lib/architecture.ts';
import { streamCommandOutput } from '../../../lib/command.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { DATA_COPY_PROGRAMS, PROGRAM_ARCHIVE_SCRIPT } from '../../../lib/program-archive.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';

/** Handles `ImportTools`, which lends this peer's rsync to an old host that has none. */
export const importToolsHandler: RpcHandlers['Cluster']['ImportTools'] = async function* (
  { architecture },
  { signal },
) {
  if (architecture !== NODE_ARCHITECTURE)
    throw new CoveyError(
      'refused',
      `The old host has no usable rsync, and cannot run the cluster's, which is for ${NODE_ARCHITECTURE}.`,
      {
        hint: 'Install rsync 3.1 or later and GNU find on the old host, for example with `apt install rsync`. Then run the command again to resume.',
      },
    );
  const args = ['-c', PROGRAM_ARCHIVE_SCRIPT, 'sh', ...DATA_COPY_PROGRAMS];
  for await (const data of streamCommandOutput('sh', args, { signal, label: 'Archiving rsync' }))
    yield { data };
};
