import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseAddressList } from '../../../app/client-addresses.ts';
import { parseDomain } from '../../../app/settings/domain.ts';
import { parseBlock } from '../../../app/traffic.ts';
import { splitSettingKey } from '../../../config/cluster-keys.ts';
import { blockLinesOf } from '../../../lib/blocks.ts';
import { formatSize } from '../../../lib/bytes.ts';
import { runCommand } from '../../../lib/command.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { parseEventKinds, receiverNameOf } from '../../events/index.ts';
import { parseCatalogSetting } from './catalog.ts';
import {
  CA_SETTING_KEYS,
  invalidSettingError,
  parseCaCertificates,
  parseLimitsSetting,
  parsePeerSetting,
  parseWebhookSetting,
} from './parse.ts';

const MAX_VALUE_BYTES = 32 * 1024;

/** Leaves 41 of a hostname's 253 characters for the app's name and a dot. */
const MAX_BASE_DOMAIN_CHARS = 212;

/** The settings that a setting cannot work without. */
const REQUIRED_WITH: Readonly<Record<string, readonly string[]>> = {
  'login.issuer': ['login.client', 'login.sites'],
  'acme.caRoot': ['acme.ca'],
};

const KEYGEN_OPTIONS = { accept: [0, 1, 255], timeoutMs: 10_000 };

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
    throw invalidSettingError(key, `text of at most ${formatSize(MAX_VALUE_BYTES)} that is not empty`);
  const { group } = splitSettingKey(key);
  if (key === 'baseDomain') return { text: parseBaseDomain(text) };
  if (key === 'block') return { text: blockLinesOf(text).map(parseBlock).join('\n') };
  if (key === 'git.key') return { text, summary: await derivePublicSshKey(text, signal) };
  if (CA_SETTING_KEYS.includes(key)) return { text: parseCaCertificates(key, text).trim() };
  if (group === 'webhooks') {
    const { url, kinds } = parseWebhookSetting(key, text);
    parseEventKinds(kinds);
    return { text, summary: receiverNameOf(new URL(url)) };
  }
  if (group === 'catalog') parseCatalogSetting(key, text);
  else if (group === 'addresses') parseAddressList(key, text);
  else if (key === 'limits') parseLimitsSetting(text);
  else if (key === 'git.knownHosts') await assertKnownHosts(text, signal);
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

/** Returns the public key of a private key that ssh can use without a prompt. Errors: `invalid`. */
async function derivePublicSshKey(privateKey: string, signal: AbortSignal): Promise<string> {
  // ssh-keygen reads a private key only from a file. This directory is in memory.
  const directory = await mkdtemp('/dev/shm/covey-key-');
  try {
    const file = join(directory, 'id');
    await writeFile(file, `${privateKey}\n`, { mode: 0o600 });
    const args = ['-y', '-P', '', '-f', file];
    const { exitCode, stdout } = await runCommand('ssh-keygen', args, { ...KEYGEN_OPTIONS, signal });
    if (exitCode !== 0) throw invalidSettingError('git.key', 'a private SSH key without a passphrase');
    return stdout.trim().split(' ', 2).join(' ');
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** Checks that every line is a comment or has a host and a valid key. Errors: `invalid`. */
async function assertKnownHosts(text: string, signal: AbortSignal): Promise<void> {
  const keys = text
    .split('\n')
    .filter((line) => !/^\s*(#|$)/.test(line))
    .map((line) => /^\s*(?:@(?:cert-authority|revoked)\s+)?\S+\s+(\S+\s+\S+)/.exec(line)?.[1] ?? '');
  const options = { ...KEYGEN_OPTIONS, signal, input: `${keys.join('\n')}\n` };
  // It prints one line for each valid key, and skips the others.
  const { exitCode, stdout } = await runCommand('ssh-keygen', ['-l', '-f', '-'], options);
  if (exitCode !== 0 || stdout.trim().split('\n').length !== keys.length)
    throw invalidSettingError(
      'git.knownHosts',
      'lines of the form HOST TYPE KEY, as `ssh-keyscan` prints them',
    );
}
