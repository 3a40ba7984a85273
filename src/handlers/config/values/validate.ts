import { parseDomain } from '../../../app/settings/domain.ts';
import { splitSettingKey } from '../../../config/cluster-keys.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { parseEventKinds, receiverNameOf } from '../../events/index.ts';
import {
  CA_SETTING_KEYS,
  invalidSettingError,
  parseCaCertificates,
  parsePeerSetting,
  parseWebhookSetting,
} from './parse.ts';
import { assertKnownHosts, derivePublicSshKey } from './ssh.ts';

const MAX_VALUE_BYTES = 32 * 1024;

/** Leaves 41 of a hostname's 253 characters for the app's name and a dot. */
const MAX_BASE_DOMAIN_CHARS = 212;

/** The settings that a setting cannot work without. */
const REQUIRED_WITH: Readonly<Record<string, readonly string[]>> = {
  'login.issuer': ['login.client', 'login.sites'],
  'acme.caRoot': ['acme.ca'],
};

export interface ValidatedSetting {
  /** The text to store. */
  text: string;
  /** The part of a secret value that may be shown. */
  summary?: string;
}

/** Validates and normalizes a value. It contacts no server. Errors: `invalid`. */
export async function validateSetting(
  key: string,
  input: string,
  signal: AbortSignal,
): Promise<ValidatedSetting> {
  const text = input.replaceAll('\r\n', '\n').replace(/(?<!\n)\n+$/, '');
  if (text.trim() === '' || Buffer.byteLength(text) > MAX_VALUE_BYTES || text.includes('\0'))
    throw invalidSettingError(key, `text of at most ${MAX_VALUE_BYTES / 1024} KB that is not empty`);
  const { group } = splitSettingKey(key);
  if (key === 'baseDomain') return { text: parseBaseDomain(text) };
  if (key === 'git.key') return { text, summary: await derivePublicSshKey(text, signal) };
  if (CA_SETTING_KEYS.includes(key)) return { text: parseCaCertificates(key, text).trim() };
  if (group === 'webhooks') {
    const { url, kinds } = parseWebhookSetting(key, text);
    parseEventKinds(kinds);
    return { text, summary: receiverNameOf(new URL(url)) };
  }
  if (key === 'git.knownHosts') await assertKnownHosts(text, signal);
  else if (group !== 'registry') parsePeerSetting(key, text);
  else if (!/^[^\s:]+:./s.test(text))
    throw invalidSettingError(key, 'USER:PASSWORD, or a password with `--user`');
  return { text };
}

/** Checks the keys that the cluster would have after a change. Errors: `invalid`. */
export function assertSettingsComplete(keys: readonly string[]): void {
  for (const key of keys) {
    const missing = (REQUIRED_WITH[key] ?? []).filter((other) => !keys.includes(other));
    if (missing.length > 0)
      throw new CoveyError('invalid', `The setting \`${key}\` requires \`${missing.join('` and `')}\`.`, {
        hint: `Set \`${key}\` last and unset it first, or change the settings in one command.`,
      });
  }
}

/** Accepts `apps.example.com`, and also `*.apps.example.com`, which is its DNS record. */
function parseBaseDomain(text: string): string {
  const { host, path } = parseDomain(text);
  const domain = host.replace(/^\*\./, '');
  if (path === '' && !text.includes('=') && domain.length <= MAX_BASE_DOMAIN_CHARS) return domain;
  throw new CoveyError('invalid', `${JSON.stringify(text.slice(0, 300))} is not a valid base domain.`, {
    hint: `Use a hostname of at most ${MAX_BASE_DOMAIN_CHARS} characters, such as apps.example.com, without a path or a service.`,
  });
}
