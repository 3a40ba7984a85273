import { Command, Option } from 'commander';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import { parseInterval } from '../../lib/durations.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { deployPreview, type PreviewSpec, previewBranchOf } from '../../workflows/preview.ts';
import { findDeployedApp, listApps } from '../names/resolve.ts';
import { runOperationOnPeer } from '../operate.ts';
import { APP_HELP } from '../options.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import {
  addSiteAccessFlags,
  printSiteLogin,
  type RequestedSiteAccess,
  readSiteAccess,
  type SiteAccessFlags,
} from '../up/site-access.ts';
import { DEFAULT_PREVIEW_LIFETIME, printPreview } from './preview-summary.ts';

const help = `
A preview runs the branch on a copy of the app's replicated volumes, under its
own host names. For the branch "cart", shop.example.com becomes
cart.shop.example.com. New commits on the branch are deployed automatically.

A preview can also run the files of a directory, if \`covey up\` created the app.
Its hosts start with "preview.", and running the command again uploads the
changes. If the app has branches, start the path with ./, ../ or /.

A preview requires covey's sign-in if \`covey up\` created the app, or if the app
has a protected site. Other previews are public, unless you protect them.

A preview has no outbound network, except to the hosts that its compose file
lists in x-covey.rehearsal.allow-hosts.

covey removes the preview and its data when it expires or its branch is deleted.
To change its lifetime, run the command again.

Examples:
  covey app preview shop cart
  covey app preview shop .
  covey app preview shop feature/new-cart --name cart --for 2d
  covey app preview shop cart --password`;

/** Matches the paths that are not valid branch names. */
const DIRECTORY_PATH = /^(\.\.?([\\/]|$)|[\\/]|[A-Za-z]:)|[\\/]$/;

/** The default host name prefix for the preview of a directory. */
const DIRECTORY_LABEL = 'preview';

interface Options extends SiteAccessFlags {
  public?: boolean;
  online?: boolean;
  name?: string;
  for: string;
  master?: string;
  /** False with `--no-data`. */
  data: boolean;
  wait?: boolean;
}

/** `covey app preview`: deploys a branch or a directory, and copies the app's data. */
export function preview(): Command {
  return addSiteAccessFlags(new Command('preview'))
    .description('deploy a branch or a directory as a temporary copy of an app')
    .argument('<app>', APP_HELP)
    .argument('<branch-or-dir>', "another branch of the app's repository, or a directory of its project")
    .addOption(
      new Option('--public', 'let anyone open the preview').conflicts(['signIn', 'password', 'askPassword']),
    )
    .option('--name <name>', 'set the host name prefix (default: derived from the branch name, or "preview")')
    .option(
      '--for <time>',
      'remove the preview after this time, such as 12h or 7d; `off` disables expiry',
      DEFAULT_PREVIEW_LIFETIME,
    )
    .option(
      '--master <node>',
      "run the preview on this node (default: the app's replica, or its master if it has no replica)",
    )
    .option('--online', 'let a new preview reach the internet, so that it can send mail and take messages')
    .option('--no-data', "start with empty volumes instead of a copy of the app's data")
    .option('--wait', 'wait if another operation has locked the app or the preview, instead of failing')
    .addHelpText('after', help)
    .action(async (name: string, code: string, options: Options, command: Command) => {
      const lifetimeMs = parseInterval(options.for);
      await withPeer(command, async (session) => {
        const app = await findDeployedApp(name, session);
        const isDirectory = app.source === 'upload' || DIRECTORY_PATH.test(code);
        const label = options.name ?? (isDirectory ? DIRECTORY_LABEL : '');
        const branch = isDirectory ? previewBranchOf(app, label) : code;
        const existing = (await listApps(session)).find(
          (each) => each.repo === app.repo && each.branch === branch,
        );
        if ((options.master ?? existing?.master ?? (app.slave || app.master)) === app.master)
          await warnAboutSharedNode(app, session);
        const protection = await requestedAccess(options, session.signal);
        // Imported on demand, as in `covey up`.
        const files = isDirectory
          ? await (await import('../up/preview-upload.ts')).uploadForPreview(session, app, code)
          : undefined;
        const spec: PreviewSpec = {
          source: app,
          branch,
          files,
          label,
          until: lifetimeMs === 0 ? 0 : Date.now() + lifetimeMs,
          master: options.master,
          isNew: !existing,
          data: options.data,
          online: options.online ?? false,
          wait: options.wait ?? false,
          protection,
        };
        const { connection, signal } = session;
        const previewName = await deployPreview(
          {
            deploy: async (request) => {
              const deployed =
                (await runOperationOnPeer(session, clusterMethods.Deploy, request)).outcome?.app ?? '';
              // The password is printed now, because it would be lost if a later call failed.
              await printProtection(deployed, protection, options, session);
              return deployed;
            },
            follow: (name) => connection.call(clusterMethods.Follow, { app: name }, { signal }),
            migrate: (request) => runOperationOnPeer(session, clusterMethods.Migrate, request),
          },
          spec,
        );
        await printPreview(previewName, session);
      });
    });
}

/** Returns the access that the flags request. It is empty if the peer chooses the default. */
async function requestedAccess(options: Options, signal: AbortSignal): Promise<RequestedSiteAccess> {
  if (options.signIn || options.password || options.askPassword) return await readSiteAccess(options, signal);
  return { access: options.public ? 'public' : '', password: '' };
}

/** Prints how to sign in to a private preview. */
async function printProtection(
  name: string,
  { password }: RequestedSiteAccess,
  options: Options,
  session: CliSession,
): Promise<void> {
  const [protection] = (await listApps(session)).find((each) => each.name === name)?.protections ?? [];
  if (!protection) return;
  if (!session.json) print('The preview is private.');
  printSiteLogin({ access: protection.method, password }, options, session);
}

async function warnAboutSharedNode({ name, master }: App, { json, shorten }: CliSession): Promise<void> {
  const warning = `The preview runs on ${master}, the master of ${name}, and shares its CPUs, memory and disk. Use \`--master\` to choose another node.`;
  if (json) printJson({ warning });
  else print(sanitizeLine(`warning: ${await shorten(warning)}`));
}
