import { mkdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { deployDirectory, type NamedRecord, parseRecord } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { updateReleaseFiles } from '../../../docker/code-volumes/release-update.ts';
import type { MountAccess } from '../../../docker/mount-access.ts';
import { fillFromSource, mergeVolume, seedDataParts } from '../../../engine/actions/data-parts.ts';
import { CATALOG_PREFIX, templateIdOf } from '../../../lib/catalog.ts';
import { formatDuration } from '../../../lib/durations.ts';
import type { Problem } from '../../../lib/problem.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { createWarning, readWarnings, warningFields } from '../../../lib/warnings.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { createSubvolume, snapshotSubvolume } from '../../../volumes/btrfs.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import {
  assertMemoryForCopy,
  type CopySource,
  copyReleaseDirectory,
  currentContentsOf,
  type RunCopy,
  streamCopyEvents,
} from '../../containers/index.ts';
import type { Vault } from '../../secrets/index.ts';
import { loadAppOwner } from '../../tenants/index.ts';
import { type CopyConversionDeps, withConversion } from './conversion.ts';
import { type RehearsalCopy, rehearsalCopySchema } from './copy-request.ts';

interface RehearsalCopyDeps extends ClusterContext, CopyConversionDeps {
  store: VolumeStore;
  vault: Pick<Vault, 'find' | 'open'>;
  mountAccess: Pick<MountAccess, 'imageUser'>;
  runCopy: RunCopy;
  /** How long new requests are held while an app is stopped, in milliseconds. */
  holdMs: number;
}

/** Handles the Peer call `RehearseRelease`, which runs a fetched release on clones of the app's data. */
export function rehearseReleaseHandler(deps: RehearsalCopyDeps): RpcHandlers['Peer']['RehearseRelease'] {
  return (request, { signal }) =>
    streamCopyEvents(async (report) => {
      const copy = rehearsalCopySchema.parse(JSON.parse(request.copy));
      const app = { name: request.app, record: parseRecord(request.app, copy.record) };
      const warnings: Problem[] = [];
      const plain = rehearsalSource(deps, app, copy);
      const { conversion } = copy;
      const source = conversion
        ? withConversion(deps, plain, conversion, (each) => warnings.push(each))
        : plain;
      assertMemoryForCopy(deps, source);
      const tenant = await loadAppOwner(deps, app, undefined, signal);
      const result = await deps.runCopy({ ...source, tenant }, { signal, report });
      // A conversion holds no requests.
      if (!conversion)
        warnings.push(...longWaitWarnings(result.startupMs ?? 0, deps.holdMs + copy.holdExtensionMs));
      return { ...result, ...warningFields([...readWarnings(result), ...warnings]) };
    });
}

function rehearsalSource(deps: RehearsalCopyDeps, next: NamedRecord, copy: RehearsalCopy): CopySource {
  const { name: app, record } = next;
  return {
    app,
    term: 'rehearsal',
    origin: `The new release of ${app}`,
    hints: {
      release: 'Run the rehearsal again.',
      variables: 'Run the rehearsal again.',
      secret: (name) => `Run \`covey secret set ${app} ${name}\`.`,
      response: `${app} was not changed. A deploy would probably have the same fault, unless the release needs the network or a host path to start. ${isolationAdvice(next)}`,
    },
    // Scheduled updates often run at the same time, so a deploy must not cancel a rehearsal.
    yieldsTo: ['adopt'],
    allowsHosts: true,
    expected: { baseline: copy.baseline, awaitedServices: copy.awaitedServices },
    async load({ directory, assertFreeSpace }, signal) {
      await assertFreeSpace(0);
      const release = deployDirectory(deps.deployRoot, app, record);
      await copyReleaseDirectory(release, join(directory, 'release'), signal);
      const volumesDir = join(directory, 'volumes');
      await mkdir(volumesDir);
      for (const [volume, snapshot] of Object.entries(copy.snapshots))
        await snapshotSubvolume(deps.store.snapshotPath(snapshot), join(volumesDir, volume), {
          readonly: false,
          signal,
        });
      const seeding = {
        releaseDir: join(directory, 'release', basename(release)),
        isTenant: Boolean(record.owner),
        mountAccess: deps.mountAccess,
      };
      const volumePath = (volume: string) => join(volumesDir, volume);
      for (const volume of copy.newVolumes) {
        await createSubvolume(volumePath(volume.name), { signal });
        await fillFromSource(seeding, volume, volumePath(volume.name), signal);
      }
      // Earlier code would replace the files of the new release.
      for (const merge of (copy.merges ?? []).filter(({ from }) => from.part === ''))
        await mergeVolume(
          merge,
          { from: volumePath(merge.from.volume), to: volumePath(merge.to.volume) },
          signal,
        );
      await updateReleaseFiles(seeding.releaseDir, { volumePath, signal });
      for (const volume of Object.keys(copy.snapshots))
        await seedDataParts({ ...seeding, volume }, volumePath(volume), signal);
      const summary = Object.keys(copy.snapshots).length > 0 ? 'current data' : 'no replicated data';
      return currentContentsOf(deps, next, summary, signal);
    },
    missingPathWarning: (path) =>
      createWarning('rehearsal-lacks-data', {
        subject: path,
        message: `The host path ${path} is not replicated, so the rehearsal runs without its contents.`,
      }),
  };
}

/** Returns the next step for a release that cannot start in isolation. A template has no file to edit. */
function isolationAdvice({ name: app, record: { settings } }: NamedRecord): string {
  const template = settings?.source?.kind === 'upload' ? settings.source.template : undefined;
  if (template === undefined)
    return 'To let it reach a host outside the cluster, list the host under `x-covey.rehearsal.allow-hosts`.';
  return `In that case, skip the rehearsal: \`covey up ${CATALOG_PREFIX}${shellQuote(templateIdOf(template))} --name ${app} --no-rehearse\` deploys a changed template, and \`covey app update ${app}\` deploys newer images.`;
}

function longWaitWarnings(waitMs: number, holdMs: number): Problem[] {
  if (waitMs <= holdMs) return [];
  const message = `The release takes longer to start than the ${formatDuration(holdMs)} for which requests are held, so clients would get the maintenance page.`;
  return [createWarning('rehearsal-exceeds-hold', { message, fix: 'Deploy it when the app has few users.' })];
}
