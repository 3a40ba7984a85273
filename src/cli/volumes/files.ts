import { once } from 'node:events';
import { Command } from 'commander';
import type { FileEntry__Output as FileEntry } from '../../generated/covey/v1/FileEntry.ts';
import type { FilesRequest } from '../../generated/covey/v1/FilesRequest.ts';
import { formatSize } from '../../lib/bytes.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { appOrDefault, OPTIONAL_APP_HELP } from '../names/optional-app.ts';
import { type AppLookup, appsInBackups, resolveAppName } from '../names/resolve.ts';
import { formatTable, formatUtcTime, print, printJson, sanitizeText } from '../output.ts';
import { withPeer } from '../session.ts';
import { expandSnapshotTitles } from './snapshot-titles.ts';

const help = `
Lists the entries of a directory, or writes a file to standard output. The
command changes nothing and does not follow symbolic links.

Examples:
  covey volume files shop data
  covey volume files shop data/uploads/menu.pdf > menu.pdf
  covey volume files shop data/uploads/menu.pdf --from-backup --at 2026-03-01 > menu.pdf`;

/** `covey volume files`: reads from a live volume, a snapshot or a backup. */
export function filesCommand(): Command {
  return new Command('files')
    .description('list or download files from a volume, snapshot or backup')
    .usage('[options] [app] <path>')
    .argument('[app]', `${OPTIONAL_APP_HELP}; with \`--from-backup\`, it may be a removed app`)
    .argument(
      '[path]',
      'short or full name of a volume, optionally followed by a path in it, such as data/uploads',
    )
    .option('--snapshot <name>', 'read from this snapshot, as listed by `covey snapshot list`')
    .option('--from-backup', 'read from a backup')
    .option(
      '--at <time>',
      'use the newest backup at or before this time or age, such as 2026-03-01 or 2h (requires `--from-backup`)',
    )
    .addHelpText('after', help)
    .action(
      async (
        first: string | undefined,
        second: string | undefined,
        options: FilesRequest,
        command: Command,
      ) => {
        const volumePath = second ?? first ?? command.error("error: missing required argument 'path'");
        if (options.at && !options.fromBackup) command.error('error: `--at` requires `--from-backup`');
        const typed = await appOrDefault(second === undefined ? undefined : first, command);
        const [volume = '', ...path] = volumePath.split('/');
        const lookup: AppLookup = { prefix: 'any', ...(options.fromBackup && { fallback: appsInBackups }) };
        await withPeer(command, async (session) => {
          const { connection, signal, json } = session;
          const app = await resolveAppName(typed, session, lookup);
          const named = await expandSnapshotTitles(session, app, options.snapshot ? [options.snapshot] : []);
          // The peer rejects the snapshot of another volume.
          const isOfVolume = (name: string) =>
            [`${volume}@`, `${name.split('_', 1)}_${volume}@`].some((each) => name.startsWith(each));
          const request = {
            ...options,
            app,
            snapshot: named.find(isOfVolume) ?? named[0],
            volume,
            path: path.join('/'),
          };
          const entries: FileEntry[] = [];
          let isFile = false;
          for await (const { entry, data } of connection.stream(clusterMethods.Files, request, { signal })) {
            if (entry) entries.push(entry);
            if (!data) continue;
            isFile = true;
            await write(data);
          }
          if (isFile) return;
          const sorted = entries.toSorted((a, b) => (a.name < b.name ? -1 : 1));
          if (json) printJson({ entries: sorted });
          else print(entriesText(sorted));
        });
      },
    );
}

/** On a terminal, removes control sequences from the file's contents. */
async function write(data: Buffer): Promise<void> {
  const { stdout } = process;
  if (!stdout.write(stdout.isTTY ? sanitizeText(data.toString()) : data)) await once(stdout, 'drain');
}

function entriesText(entries: readonly FileEntry[]): string {
  const rows = entries.map(({ name, kind, size, modifiedAt }) => [
    kind === 'FOLDER' ? `${name}/` : name,
    kind === 'FILE' ? formatSize(size) : kind.toLowerCase(),
    formatUtcTime(modifiedAt),
  ]);
  return formatTable(['NAME', 'SIZE', 'CHANGED'], rows, 'The directory is empty.');
}
