import { readFile } from 'node:fs/promises';
import type { Config } from '../../../config/schema.ts';
import { isSmtpUrl } from '../../../config/setting-types.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { type ClusterEventFilter, parseEventKinds } from '../detect/cluster-event.ts';
import { createEmailChannel, DEFAULT_EMAIL_KINDS } from './email.ts';
import { createHttpChannel } from './http.ts';
import { type NotificationChannel, receiverNameOf } from './queue.ts';

/** An entry of the `webhooks` setting, or the reason why it is disabled. */
export type Webhook =
  { channel: NotificationChannel; filter: ClusterEventFilter } | { name: string; error: CoveyError };

/**
 * Returns a function that loads the webhooks. One that cannot be loaded is disabled, so that the peer
 * still starts. An entry that is unchanged since the previous call yields the same object.
 */
export function createWebhookLoader(
  logger: Pick<Logger, 'error'>,
): (settings: Config['webhooks']) => Promise<Webhook[]> {
  let loaded = new Map<string, Promise<Webhook>>();
  const loadOrDisable = (setting: Config['webhooks'][number]): Promise<Webhook> =>
    loadWebhook(setting).catch((thrown) => {
      const error = asCoveyError(thrown);
      const name = receiverNameOf(new URL(setting.url));
      logger.error({ hint: error.hint }, `Disabled the webhook ${name}: ${error.message}`);
      return { name, error };
    });
  return (settings) => {
    const entries = settings.map((setting) => {
      const text = JSON.stringify(setting);
      return [text, loaded.get(text) ?? loadOrDisable(setting)] as const;
    });
    loaded = new Map(entries);
    return Promise.all(entries.map(([, webhook]) => webhook));
  };
}

async function loadWebhook(setting: Config['webhooks'][number]): Promise<Webhook> {
  const { format, secretFile, from = '', to = [], user, plaintext = false } = setting;
  const url = new URL(setting.url);
  const secret = secretFile === undefined ? setting.secret : (await readSettingFile(secretFile)).trim();
  const ca = setting.ca === undefined ? undefined : await readSettingFile(setting.ca);
  const isEmail = isSmtpUrl(setting.url);
  const kinds = parseEventKinds(isEmail && setting.kinds.length === 0 ? DEFAULT_EMAIL_KINDS : setting.kinds);
  return {
    channel: isEmail
      ? createEmailChannel({ url, from, to, user, secret, ca, plaintext })
      : createHttpChannel({ url, format, secret, ca }),
    filter: { app: '', node: '', kinds },
  };
}

async function readSettingFile(file: string): Promise<string> {
  try {
    return await readFile(file, 'utf8');
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      `Cannot read a file of the \`webhooks\` settings: ${(cause as Error).message}`,
      {
        cause,
        hint: 'Create the file, or correct `webhooks` in the settings. See docs/reference/events.md, "Receivers".',
      },
    );
  }
}
