import { Command, Option } from 'commander';
import { CoveyError } from '../../lib/errors.ts';
import { assertSeesLocalFiles } from '../local-files.ts';
import { resolveAppName } from '../names/resolve.ts';
import { withPeer } from '../session.ts';
import { downloadFiles } from './download.ts';
import { formatAppLocation, parseCopyArguments } from './locations.ts';
import { createCopyReporter } from './reporter.ts';
import { type UploadOptions, uploadFiles } from './upload.ts';

const help = `
Write a path in an app as APP:SERVICE:/PATH, or as APP:/PATH if the app has one
service. As with \`docker cp\`, the source is copied into the destination if that
is a directory, and DIRECTORY/. copies only the contents.

Before an upload replaces files in a replicated volume, covey saves a snapshot.
An uploaded file gets the owner of the file that it replaces, or else of its
directory.

Examples:
  covey cp ./theme shop:web:/var/www/theme
  covey cp ./theme/. shop:web:/var/www/theme --chown www-data
  covey cp shop:web:/var/www/uploads ./uploads`;

/** `covey cp`: copies files between this machine and an app. */
export function cpCommand(): Command {
  return new Command('cp')
    .description('copy files into or out of an app')
    .argument('<source-path>', 'local path, or APP:SERVICE:/PATH')
    .argument('<destination-path>', 'APP:SERVICE:/PATH, or a local path')
    .option('-a, --archive', "preserve the numeric owners of the source's files")
    .addOption(
      new Option('--chown <user[:group]>', 'set the owner of uploaded files, by name or ID').conflicts(
        'archive',
      ),
    )
    .option('-L, --follow-link', 'if the source is a symbolic link, copy its target')
    .option('--keep-links', 'also copy symbolic links that point outside the copied files')
    .option('--force', 'replace files outside replicated volumes, which no snapshot protects')
    .option('-q, --quiet', 'do not show progress')
    .addHelpText('after', help)
    .action(
      async (from: string, to: string, options: UploadOptions & { quiet?: boolean }, command: Command) => {
        const { direction, local, remote: typed } = parseCopyArguments(from, to);
        assertSeesLocalFiles('cp');
        if (direction === 'download') assertDownloadOptions(options);
        await withPeer(command, async (session) => {
          const app = await resolveAppName(typed.app, session, {
            prefix: direction === 'upload' ? 'word' : 'any',
          });
          const paths = { local, remote: { ...typed, app } };
          using reporter = createCopyReporter({ json: session.json, quiet: options.quiet ?? false });
          const copy = direction === 'upload' ? uploadFiles : downloadFiles;
          const summary = await copy(session, paths, options, reporter);
          const { path } = summary;
          reporter.finish(summary, direction === 'upload' ? formatAppLocation({ ...typed, path }) : path);
        });
      },
    );
}

function assertDownloadOptions({ chown, archive }: UploadOptions): void {
  if (chown !== undefined)
    throw new CoveyError('invalid', '`--chown` applies only to uploads.', {
      hint: 'Downloaded files belong to you. As root, use `--archive` to preserve their owners.',
    });
  if (archive && process.getuid?.() !== 0)
    throw new CoveyError('invalid', 'Only root can preserve the owners of downloaded files.', {
      hint: 'Run the command as root, or omit `--archive`.',
    });
}
