import { Command } from 'commander';
import type { BackupStoreReply__Output as BackupStoreReply } from '../../generated/covey/v1/BackupStoreReply.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { readHiddenInput } from '../hidden-input.ts';
import { askForConfirmation, assertCanConfirm } from '../operate.ts';
import { parsePositiveIntegerOption } from '../options.ts';
import { formatUtcTime } from '../output.ts';
import { parseCredentialLines } from '../secrets/credentials.ts';
import { readSecretValue } from '../secrets/value.ts';
import { interruptible, withPeer } from '../session.ts';

/** The peer tests the store before it responds. */
const STORE_TEST_TIMEOUT_MS = 5 * 60_000;

interface Options {
  every?: string;
  verify?: string;
  keep?: string;
  limitUpload?: number;
  between?: string;
  zone?: string;
  adopt?: boolean;
  readOnly?: boolean;
  remove?: boolean;
  yes?: boolean;
}

const help = `
Without a URL or options, the command shows the current settings.

The URL is a directory or a restic location: \`sftp:USER@HOST:/PATH\`,
\`sftp://USER@HOST:PORT//PATH\`, \`rest:https://HOST/PATH\` or
\`s3:https://HOST/BUCKET\`. covey tests the store before it saves the setting, and
creates a restic repository if there is none.

\`--remove\` removes the store with its password from the cluster. The existing
backups stay in the store.

The command prompts for the password and credentials. It can also read them from
standard input, as NAME=VALUE lines:

- \`RESTIC_PASSWORD\`
- \`AWS_ACCESS_KEY_ID\` and \`AWS_SECRET_ACCESS_KEY\`, for S3
- \`RESTIC_REST_USERNAME\` and \`RESTIC_REST_PASSWORD\`, for a REST server
- \`RESTIC_CACERT\`, for a private CA: the path of its certificate on every node

Store the password outside the cluster. Backups cannot be read without it.

Examples:
  covey backup store
  covey backup store sftp:backup@vault.example.com:/srv/covey --every 1d --keep 1d:1w:4w:1y
  covey backup store s3:https://s3.example.com/covey < store.env
  covey backup store --every 1d --between 22:00-06:00
  covey backup store --every 6h --verify 7d
  covey backup store --remove`;

export function backupStoreCommand(): Command {
  return new Command('store')
    .description('configure or show the backup store and schedule')
    .argument('[url]', 'location of the store (default: the current store)')
    .option(
      '--every <interval>',
      'back up each app at this interval, such as 6h or 1d; `off` disables scheduled backups',
    )
    .option(
      '--verify <interval>',
      "verify each app's newest backup at this interval, such as 7d; `off` disables scheduled verification",
    )
    .option('--keep <pattern>', 'retain backups by this pattern, such as 1d:1w:4w:1y; `off` retains all')
    .option(
      '--limit-upload <KiB/s>',
      'limit the upload rate of each node; 0 removes the limit',
      parseUploadLimit,
    )
    .option(
      '--between <hours>',
      'start scheduled backups only during these hours, such as 22:00-06:00; `none` removes the restriction',
    )
    .option(
      '--zone <name>',
      "set the time zone of `--between`, such as Europe/Berlin (default: this machine's)",
    )
    .option('--adopt', 'take over the store of another cluster, which then cannot write to it')
    .option('--read-only', 'only list and restore the backups of another cluster in the store')
    .option('--remove', 'stop all backups, and remove the store from the cluster')
    .option('--yes', 'remove the store without asking for confirmation')
    .addHelpText('after', help)
    .action(async (typed: string | undefined, { yes = false, ...options }: Options, command: Command) => {
      if (options.remove && typed !== undefined) command.error('error: `--remove` cannot be used with a URL');
      const url = options.remove ? 'off' : typed;
      const { every = '', verify: prove = '', keep = '', limitUpload, between = '', adopt = false } = options;
      const zone = options.zone ?? Intl.DateTimeFormat().resolvedOptions().timeZone;
      if (url === undefined && Object.keys(options).length === 0)
        return callAndPrint(command, clusterMethods.BackupStore, {}, storeText);
      const limit = limitUpload === undefined ? {} : { limit: limitUpload };
      if (url === 'off' && !yes && !(await confirmRemoval(command))) return;
      const secrets =
        url === undefined || url === 'off'
          ? {}
          : await interruptible((signal) => readStoreSecrets(url, signal));
      const request = {
        url: url ?? '',
        ...secrets,
        every,
        prove,
        keep,
        ...limit,
        between,
        zone,
        adopt,
        readOnly: options.readOnly,
      };
      await callAndPrint(command, clusterMethods.SetBackupStore, request, storeText, {
        deadline: STORE_TEST_TIMEOUT_MS,
      });
    });
}

async function confirmRemoval(command: Command): Promise<boolean> {
  const hint =
    'Run `covey backup store --remove --yes`. It deletes the password of the backups from the cluster.';
  assertCanConfirm({}, hint);
  const question =
    'Stop all backups, and delete their password from the cluster? They cannot be read without it.';
  return withPeer(command, (session) => askForConfirmation(question, session));
}

const parseUploadLimit = (text: string): number => (text === '0' ? 0 : parsePositiveIntegerOption(text));

type Secrets = { password: string; credentials: Record<string, string> };

/** The credentials to prompt for, by the prefix of the store's URL. */
const CREDENTIAL_PROMPTS: Record<string, readonly [name: string, question: string][]> = {
  's3:': [
    ['AWS_ACCESS_KEY_ID', 'Access key: '],
    ['AWS_SECRET_ACCESS_KEY', 'Secret key: '],
  ],
  'rest:': [
    ['RESTIC_REST_USERNAME', 'REST server user name (optional): '],
    ['RESTIC_REST_PASSWORD', 'REST server password (optional): '],
  ],
};

export async function readStoreSecrets(url: string, signal: AbortSignal): Promise<Secrets> {
  if (!process.stdin.isTTY) {
    const hint = 'Pipe in the encryption password and the credentials. See `covey backup store --help`.';
    return parseStoreSecrets((await readSecretValue('', { trim: false, hint }, signal)).toString());
  }
  const password = await readHiddenInput('Backup encryption password: ', signal);
  const credentials: Record<string, string> = {};
  const [, prompts = []] = Object.entries(CREDENTIAL_PROMPTS).find(([kind]) => url.startsWith(kind)) ?? [];
  for (const [name, prompt] of prompts) {
    const value = await readHiddenInput(prompt, signal);
    if (value !== '') credentials[name] = value;
  }
  return { password, credentials };
}

/**
 * Parses NAME=VALUE lines in env file syntax. Exported for its test.
 * @throws CoveyError `invalid`, with a message that does not quote the input
 */
export function parseStoreSecrets(text: string): Secrets {
  const { RESTIC_PASSWORD: password = '', ...credentials } = parseCredentialLines(text, 'RESTIC_PASSWORD');
  return { password, credentials };
}

function storeText(reply: BackupStoreReply): string {
  return [settingsText(reply), ...reply.warnings.map((warning) => `warning: ${warning}`)].join('\n');
}

function settingsText({
  url,
  every,
  prove,
  keep,
  limit,
  between,
  changed,
  by,
  readOnly,
}: BackupStoreReply): string {
  if (readOnly)
    return `This cluster only reads the backups in ${url}, and backs up no app.\nSet by ${by} at ${formatUtcTime(changed)}.`;
  if (url === '') return 'No backup store is configured. Run `covey backup store URL` to set one.';
  const schedule =
    every === 'off'
      ? 'only when you run `covey backup create APP`'
      : `every ${every}${between && ` during ${between}`}`;
  const speed = limit === 0 ? '' : `, at up to ${limit} KiB/s per node`;
  const verification =
    prove === 'off' || prove === '' ? '' : ` Each app's newest backup is verified every ${prove}.`;
  return `Apps are backed up to ${url} ${schedule}${speed}.${verification} Retention: ${keep}.\nSet by ${by} at ${formatUtcTime(changed)}.`;
}
