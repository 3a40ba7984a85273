import { randomUUID } from 'node:crypto';
import { Command } from 'commander';
import { redactUrl } from '../../git/names.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { assertSeesLocalFiles } from '../local-files.ts';
import { appOrDefault, OPTIONAL_APP_HELP } from '../names/optional-app.ts';
import { findDeployedApp, loadAppSettings } from '../names/resolve.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { openOption, PLAN_HELP, REQUEST_ID_HELP, WAIT_HELP, YES_HELP } from '../options.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import type { UpFlags } from './up-flags.ts';

type SourceFlags = ConfirmationOptions &
  Pick<UpFlags, 'branch' | 'path' | 'update' | 'wait' | 'requestId' | 'open'>;

/** Where an app's code comes from. With `--json`, it is printed unchanged. */
interface ShownSource {
  app: string;
  kind: 'git' | 'upload';
  /** Empty for an upload, like `branch`. */
  repo: string;
  branch: string;
  /** The directory of the compose project in the source. Empty for the root. */
  path: string;
}

const help = `
With only an app, shows where its code comes from. Otherwise deploys the app
from the new source, and undoes the change if that deploy fails. The app keeps
its name, data, snapshots, secrets, backups and history.

A directory and \`--path\` need an app from \`covey up\` or \`covey app adopt\`.

Examples:
  covey app source shop
  covey app source shop --branch main
  covey app source shop https://git.example.com/team/shop.git --plan
  covey app source shop --path deploy
  covey app source shop ./shop`;

export function sourceCommand(): Command {
  return new Command('source')
    .description("show or change an app's repository, branch or directory")
    .argument('[app]', `${OPTIONAL_APP_HELP}; required for a change`)
    .argument('[url]', 'URL of the new git repository, or a directory to upload (default: unchanged)')
    .option('--branch <name>', 'deploy this branch or tag (default: unchanged)')
    .option('--path <dir>', 'use the compose project in this directory of the source; `.` is the root')
    .option('--update', "run the release's update.sh before starting the app")
    .addOption(openOption())
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .option('--yes', YES_HELP)
    .option('--request-id <id>', REQUEST_ID_HELP)
    .addHelpText('after', help)
    .action(
      async (typed: string | undefined, url: string | undefined, flags: SourceFlags, command: Command) => {
        const given = [url, flags.branch, flags.path].filter((each) => each !== undefined);
        if (given.some((each) => each.trim() === ''))
          command.error('error: the URL, `--branch` and `--path` must not be empty');
        if (typed === undefined && given.length > 0) command.error("error: missing required argument 'app'");
        const app = await appOrDefault(typed, command);
        if (given.length === 0) return await withPeer(command, (session) => showSource(app, session));
        // Imported on demand: the app validator is as large as the rest of the CLI.
        if (url !== undefined && !(await (await import('./from-repository.ts')).isRepositoryUrl(url)))
          return await changeToDirectory(command, { app, directory: url }, flags);
        await changeSource(command, { app, repo: url ?? '' }, flags);
      },
    );
}

async function showSource(typed: string, session: CliSession): Promise<void> {
  const source = await loadSource(typed, session);
  if (session.json) return printJson(source);
  const { kind, repo, branch, path } = source;
  const lines = [
    ...(kind === 'upload' ? ['source: an uploaded directory'] : [`repository: ${repo}`, `branch: ${branch}`]),
    ...(path === '' ? [] : [`directory: ${path}`]),
  ];
  for (const line of lines) print(sanitizeLine(line));
}

async function loadSource(typed: string, session: CliSession): Promise<ShownSource> {
  const listed = await findDeployedApp(typed, session, 'any');
  const app = listed.name;
  const { source, project } = await loadAppSettings(app, session);
  const path = project?.path ?? '';
  if (source?.upload) return { app, kind: 'upload', repo: '', branch: '', path };
  const { repo, branch } = source?.repo ? source : listed;
  return { app, kind: 'git', repo: redactUrl(repo), branch, path };
}

async function changeSource(
  command: Command,
  { app, repo }: { app: string; repo: string },
  flags: SourceFlags,
): Promise<void> {
  const { branch = '', path = '', update = false, wait = false, yes = false } = flags;
  const requestId = flags.requestId || randomUUID();
  const request = {
    app,
    repo,
    branch,
    path,
    update,
    wait,
    requestId,
    acceptDefaults: yes,
    open: flags.open ?? [],
  };
  await runOperationCommand(command, clusterMethods.ChangeSource, request, {
    ...flags,
    question: 'Deploy the app from this source?',
  });
}

/** Uploads a directory like `covey up --name`, but never creates an app. */
async function changeToDirectory(
  command: Command,
  { app, directory }: { app: string; directory: string },
  flags: SourceFlags,
): Promise<void> {
  if (flags.branch !== undefined)
    command.error('error: `--branch` requires a repository URL; a directory is deployed as it is');
  assertSeesLocalFiles('app source APP DIRECTORY');
  let name = app;
  await withPeer(command, async (session) => {
    ({ name } = await findDeployedApp(app, session));
    const { hasSettings } = await loadAppSettings(name, session);
    if (!hasSettings)
      throw new CoveyError('refused', `${name} has no settings, so it cannot run an uploaded directory.`, {
        hint: `Run \`covey app adopt ${name}\` first, which converts the app with its data.`,
      });
  });
  const { upFromDirectory } = await import('./from-directory.ts');
  await upFromDirectory(command, directory, { ...flags, name }, true);
}
