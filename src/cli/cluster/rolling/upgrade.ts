import { isOlderVersion } from '../../../lib/peer-versions.ts';
import { version } from '../../../lib/version.ts';
import { archiveNodeFiles } from '../files.ts';
import { copyNodeFiles, runInstaller } from '../installer.ts';
import { preparationSteps, type SharedPeerImage, sharePeerImage } from '../peer-image.ts';
import type { RollingJob } from './job.ts';

/** Installs this CLI's package, with its versions of HAProxy, Caddy and Consul. */
export async function upgradeJob(): Promise<RollingJob> {
  const files = await archiveNodeFiles();
  let sharedImage: SharedPeerImage | undefined;
  return {
    command: 'upgrade',
    describe: ({ node }) => `upgrade ${node.version || 'an unknown version'} -> ${version}`,
    isNeeded: ({ facts }) => facts.running !== files.digest,
    problem({ node, facts }) {
      if (facts.files === 'other')
        return `${node.name} was installed from a clone of covey. Upgrade it manually (docs/guides/upgrades.md, "Upgrade a single node").`;
      if (isOlderVersion(version, node.version))
        return `${node.name} runs ${node.version}, which is newer than this CLI (${version}). Install the newer CLI.`;
      return undefined;
    },
    async prepare({ target, all, step, signal }) {
      sharedImage ??= sharePeerImage(all, files.digest, signal);
      if (target.facts.files !== files.digest)
        await step('files', 'copy covey to the node', () => copyNodeFiles(target.machine, files, signal));
      for (const { name, about, run } of preparationSteps(target, sharedImage, signal))
        await step(name, about, run);
    },
    work: ({ target, isEmpty, waitForOthers, step, signal }) =>
      step('upgrade', 'replace the services that have changed', async (onProgress) => {
        await waitForOthers(onProgress);
        await runInstaller(target.machine, ['--start', ...(isEmpty ? ['--drained'] : [])], {
          onProgress,
          signal,
        });
      }),
  };
}
