import { Command } from 'commander';
import type { SecretsReply__Output as SecretsReply } from '../../generated/covey/v1/SecretsReply.ts';
import type { SetSecretReply__Output as SetSecretReply } from '../../generated/covey/v1/SetSecretReply.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { appOrDefault } from '../names/optional-app.ts';
import { appsInHistory } from '../names/resolve.ts';
import { formatTable, formatUtcTime, sanitizeLine } from '../output.ts';
import { interruptible, withPeer } from '../session.ts';
import { pastableCommand } from '../suggestions.ts';
import { readSecretValue } from './value.ts';

/** A rotation may have to rewrite every secret. */
const ROTATION_TIMEOUT_MS = 10 * 60_000;

const help = `
covey stores secrets encrypted. A service receives a secret as a file in memory
or as an environment variable, as its compose file specifies.

Examples:
  covey secret set shop db-password
  covey secret list shop`;

export function secretCommand(): Command {
  return new Command('secret')
    .description("set, list and remove an app's secrets")
    .addHelpText('after', help)
    .addCommand(setCommand())
    .addCommand(listCommand())
    .addCommand(removeCommand())
    .addCommand(rotateCommand());
}

interface SetOptions {
  trim?: boolean;
  consul?: string;
}

function setCommand(): Command {
  return appSubcommand('set', 'create or change a secret, reading its value from standard input')
    .argument('<name>', 'name of the secret in the compose file')
    .option('--trim', 'remove one trailing newline from a piped value')
    .option('--consul <name>', 'generate the value: a Consul token for the keys under `service/NAME/`')
    .addHelpText(
      'after',
      '\nExamples:\n  covey secret set shop db-password' +
        '\n  openssl rand -hex 32 | covey secret set shop db-password --trim' +
        '\n  covey secret set https://git.example.com/shop.git tls-key --branch master < tls.key' +
        '\n  covey secret set postgres consul-token --consul postgres',
    )
    .action(async (app: string, name: string, options: SetOptions, command: Command) => {
      const { trim = false, consul: consulService } = options;
      const hint =
        'Type the value at the prompt or pipe it in, as in `openssl rand -hex 32 | covey secret set shop db-password --trim`.';
      const read = () =>
        interruptible((signal) => readSecretValue(`Value of secret ${name}: `, { trim, hint }, signal));
      const source = consulService === undefined ? { value: await read() } : { place: consulService };
      await withAppSelector(app, command, (selector) =>
        callAndPrint(
          command,
          clusterMethods.SetSecret,
          { ...selector, name, ...source },
          (reply) => setText(name, reply),
          {
            isMessage: true,
          },
        ),
      );
    });
}

function listCommand(): Command {
  return appSubcommand(
    'list',
    "list an app's secrets and the services that use them, without their values",
    true,
  )
    .addHelpText('after', '\nExample:\n  covey secret list shop')
    .action(async (typed: string | undefined, { branch }: { branch?: string }, command: Command) => {
      if (typed === undefined && branch !== undefined)
        command.error("error: missing required argument 'app'");
      const app = await appOrDefault(typed, command);
      const hasProblems = ({ secrets }: SecretsReply) => secrets.some(({ changed }) => changed === 0);
      await withAppSelector(app, command, (selector) =>
        callAndPrint(command, clusterMethods.Secrets, selector, listText, {
          hasProblems,
          lookup: { fallback: appsInHistory },
        }),
      );
    });
}

function removeCommand(): Command {
  return appSubcommand('remove', 'remove a secret')
    .argument('<name>', 'name of the secret')
    .option('--force', 'remove the secret even if the running release uses it')
    .addHelpText('after', '\nExample:\n  covey secret remove shop db-password')
    .action(async (app: string, name: string, { force = false }: { force?: boolean }, command: Command) => {
      await withAppSelector(app, command, (selector) =>
        callAndPrint(
          command,
          clusterMethods.RemoveSecret,
          { ...selector, name, force },
          (reply) => `Removed secret ${name} from ${reply.app}.`,
          { isMessage: true, lookup: { fallback: appsInHistory } },
        ),
      );
    });
}

function rotateCommand(): Command {
  return new Command('rotate')
    .description('re-encrypt all secrets with a new key; run it again to resume after an interruption')
    .addHelpText('after', '\nExample:\n  covey secret rotate')
    .action(async (_: object, command: Command) => {
      const text = ({ secrets, fingerprint }: { secrets: number; fingerprint: string }) =>
        `Re-encrypted ${secrets} ${secrets === 1 ? 'secret' : 'secrets'} with the new key ${fingerprint.slice(0, 8)}.`;
      await callAndPrint(command, clusterMethods.RotateSecrets, {}, text, { deadline: ROTATION_TIMEOUT_MS });
    });
}

function appSubcommand(name: string, description: string, isAppOptional = false): Command {
  const appHelp = 'full or short name of the app, or its repository URL with `--branch`';
  return new Command(name)
    .description(description)
    .argument(
      isAppOptional ? '[app]' : '<app>',
      isAppOptional ? `${appHelp} (default: the app of this directory)` : appHelp,
    )
    .option(
      '--branch <name>',
      'select this branch of the repository URL; the app does not have to be deployed yet',
    );
}

/** Identifies an app by its name, or by repository and branch as a deploy does. */
type AppSelector = { app: string } | { repo: string; branch: string };

/** Runs a call for an app, which may be the one that `covey up` will create in this directory. */
async function withAppSelector(
  app: string,
  command: Command,
  call: (selector: AppSelector) => Promise<void>,
): Promise<void> {
  try {
    await call(appSelector(app, command));
  } catch (thrown) {
    if (asCoveyError(thrown).code !== 'not-found') throw thrown;
    const { findNewAppSource } = await import('../up/new-app-secrets.ts');
    // If this lookup fails too, the first error is the one to report.
    const source = await withPeer(command, (session) => findNewAppSource(app, session)).catch(
      () => undefined,
    );
    if (source === undefined) throw thrown;
    await call(source);
  }
}

function appSelector(app: string, command: Command): AppSelector {
  const { branch } = command.opts<{ branch?: string }>();
  const isUrl = /[/:]/.test(app);
  if (isUrl && branch !== undefined) return { repo: app, branch };
  if (!isUrl && branch === undefined) return { app };
  throw new CoveyError('invalid', 'A repository URL and `--branch` must be used together.', {
    hint: 'Specify only the app name from `covey app list`, or both, such as `https://git.example.com/shop.git --branch master`.',
  });
}

function setText(name: string, { app, services, repo, branch }: SetSecretReply): string {
  const saved = `Saved secret ${name} for ${app}.`;
  const usageNote = `A service receives it only if it has \`${name}:\` without a value under \`environment\`, or lists it as an external secret.`;
  if (repo === '') return `${saved} The app is not deployed yet.\n${usageNote}`;
  if (services.length === 0) return `${saved} No service of the running release uses it.\n${usageNote}`;
  // This address only identifies an app that `covey up` created.
  if (repo.startsWith('covey://apps/'))
    return `${saved} The next \`covey restart\` or \`covey up\` passes it to ${services.join(', ')}.`;
  const deployLine = `covey app deploy ${shellQuote(sanitizeLine(repo))} ${shellQuote(sanitizeLine(branch))} --same-commit`;
  return `${saved} The next deploy passes it to ${services.join(', ')}. To deploy now:\n  ${pastableCommand(deployLine)}`;
}

function listText({ app, secrets }: SecretsReply): string {
  const rows = secrets.map(({ name, changed, by, services }) => [
    name,
    changed === 0 ? 'missing' : formatUtcTime(changed),
    by || '-',
    services.join(' ') || '-',
  ]);
  return formatTable(['SECRET', 'CHANGED', 'BY', 'SERVICES'], rows, `${app} has no secrets.`);
}
