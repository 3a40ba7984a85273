// Brings the release and the data of a link's target to the node that runs a copy of its client.
import { randomUUID } from 'node:crypto';
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { AppLink } from '../../../app/links.ts';
import type { NamedRecord } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { findLinkTarget } from '../../../cluster/links.ts';
import { findApp, loadRecords } from '../../../cluster/records.ts';
import type { SnapshotSetSteps } from '../../../engine/actions/snapshots.ts';
import { STEP_IDLE_TIMEOUT_MS } from '../../../engine/operations/remote-steps.ts';
import { feedCommand, streamCommandOutput } from '../../../lib/command.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { ifExists } from '../../../lib/files.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { createSubvolume, deleteSubvolume } from '../../../volumes/btrfs.ts';
import type { CopySource } from './copy.ts';
import { assertMemoryForCopy } from './local-source.ts';
import { cloneLocalApp, currentContentsOf, type LocalAppDeps } from './replica-contents.ts';

export interface LinkTargets {
  find(link: AppLink): NamedRecord | undefined;
  /** Returns the source of a target's copy, which is a part of the copy from `client`. */
  sourceOf(target: NamedRecord, client: Pick<CopySource, 'term'>): CopySource;
}

interface LinkTargetDeps extends LocalAppDeps, Pick<ClusterContext, 'kv' | 'peer' | 'memory'> {
  sets: SnapshotSetSteps;
}

/** With these, an archive has everything that a database may depend on. */
const EXACT_COPY = ['--numeric-owner', '--sparse', '--acls', '--xattrs', '--xattrs-include=*'];

export function createLinkTargets(deps: LinkTargetDeps): LinkTargets & {
  /** Handles the Peer call `SendLinkTarget`. */
  send: RpcHandlers['Peer']['SendLinkTarget'];
  /** Removes the clones that a crash of the peer has left. */
  sweep(signal: AbortSignal): Promise<void>;
} {
  const { node, store, sets } = deps;
  const clonesDir = join(store.root, 'backups', 'link-targets');
  const sending = new Set<string>();

  async function cloneCurrentState(app: NamedRecord, directory: string, signal: AbortSignal): Promise<void> {
    const { volumes, master } = app.record;
    if (master === node && volumes.length > 0) {
      if (sets.isUsedBy(app.name)) await sets.create(app.name, volumes, { signal });
      else for (const volume of volumes) await store.snapshot(volume, { signal });
    }
    // The master's newest snapshots are those from above, which need not be a set for the replica.
    await cloneLocalApp(master === node ? { ...deps, setVolumesOf: () => [] } : deps, app, directory, signal);
  }

  async function download(
    { name, record }: NamedRecord,
    directory: string,
    signal: AbortSignal,
  ): Promise<void> {
    const request = { app: name, deployId: record.deploy_id ?? '' };
    async function* chunks(): AsyncGenerator<Uint8Array> {
      const options = { signal, idle: STEP_IDLE_TIMEOUT_MS };
      for await (const { data } of deps.peer(record.master).SendLinkTarget(request, options)) yield data;
    }
    const args = ['--extract', '--file', '-', '--directory', directory, '--ignore-zeros', ...EXACT_COPY];
    await feedCommand('tar', args, chunks(), { signal, label: 'tar --extract' });
  }

  return {
    find: (link) => findLinkTarget(deps.memory.view(), link),

    sourceOf(target, { term }) {
      const { name: app, record } = target;
      const showApp = `Run \`covey app show ${app}\` to check that app.`;
      return {
        app,
        term,
        origin: `The linked app ${app}`,
        hints: {
          release: showApp,
          variables: showApp,
          secret: (name) => `Run \`covey secret set ${app} ${name}\`.`,
          response: showApp,
        },
        async load({ directory, assertFreeSpace }, signal) {
          assertMemoryForCopy(deps, { app, term });
          await assertFreeSpace(0);
          const isLocal = [record.master, record.slave].includes(node);
          await (isLocal ? cloneCurrentState : download)(target, directory, signal);
          return currentContentsOf(deps, target, '', signal);
        },
        missingPathWarning: (path) =>
          createWarning('rehearsal-lacks-data', {
            subject: path,
            message: `The host path ${path} is not replicated, so the copy of ${app} runs without its contents.`,
          }),
      };
    },

    async *send({ app: name, deployId }, { signal }) {
      const app = findApp(await loadRecords(deps.kv, signal), name);
      if (app.record.master !== node || (app.record.deploy_id ?? '') !== deployId)
        throw new CoveyError('locked', `The linked app ${name} has just moved or changed its release.`, {
          hint: 'Try again.',
        });
      const id = randomUUID();
      const directory = join(clonesDir, id);
      await mkdir(clonesDir, { recursive: true, mode: 0o700 });
      sending.add(id);
      await createSubvolume(directory, { signal });
      try {
        await cloneCurrentState(app, directory, signal);
        const args = ['--create', '--file', '-', '--directory', directory, ...EXACT_COPY, '.'];
        for await (const data of streamCommandOutput('tar', args, { signal, label: 'tar --create' }))
          yield { data };
      } finally {
        await deleteSubvolume(directory, {}).finally(() => sending.delete(id));
      }
    },

    async sweep(signal) {
      for (const id of (await ifExists(readdir(clonesDir))) ?? [])
        if (!sending.has(id)) await deleteSubvolume(join(clonesDir, id), { signal });
    },
  };
}
