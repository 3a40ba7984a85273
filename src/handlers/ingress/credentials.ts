import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { CLUSTER_APP_NAME } from '../../app/keys.ts';
import type { Kv } from '../../consul/kv.ts';
import { CoveyError } from '../../lib/errors.ts';
import { REDACTED, redactText } from '../../lib/redact.ts';
import type { Vault } from '../secrets/index.ts';

/** The credentials of a provider or a hook, by variable name. */
export type Credentials = Readonly<Record<string, string>>;

export interface CredentialDeps {
  kv: Kv;
  vault: Pick<Vault, 'find' | 'open' | 'set' | 'remove'>;
}

const MAX_CREDENTIALS = 20;
const MAX_VALUE_CHARS = 16_384;
/** A shorter value is an option such as `1`. Redacting it would garble messages. */
const MIN_REDACTED_CHARS = 4;

/** @throws CoveyError `invalid`, with a message that does not quote the input */
export function assertValidCredentials(credentials: Credentials): void {
  const entries = Object.entries(credentials);
  const isValid = ([name, value]: [string, string]): boolean =>
    /^[A-Z][A-Z\d_]{0,63}$/.test(name) && value.length <= MAX_VALUE_CHARS && !value.includes('\0');
  if (entries.length <= MAX_CREDENTIALS && entries.every(isValid)) return;
  throw new CoveyError('invalid', 'The credentials are invalid.', {
    hint: `Provide up to ${MAX_CREDENTIALS} variables, with names such as AUTH_TOKEN and values of up to ${MAX_VALUE_CHARS} characters.`,
  });
}

/** Returns a function that removes the credentials from a program's output, even inside URLs. */
export function credentialRedactor(credentials: Credentials): (text: string) => string {
  const secrets = Object.values(credentials)
    .filter((value) => value.length >= MIN_REDACTED_CHARS)
    .flatMap((value) => [value, encodeURIComponent(value.toWellFormed())])
    .toSorted((a, b) => b.length - a.length);
  return (text) =>
    redactText(secrets.reduce((rest, secret) => rest.replaceAll(secret, REDACTED), text)).replace(
      /\?\S+=\S+/g,
      `?${REDACTED}`,
    );
}

/** Decrypts the credentials that settings refer to. Errors: `not-found`, and those of `Vault.open`. */
export async function loadCredentials(
  { vault }: CredentialDeps,
  secret: string | undefined,
  signal: AbortSignal,
): Promise<Credentials> {
  if (secret === undefined) return {};
  const id = { app: CLUSTER_APP_NAME, name: secret };
  const stored = await vault.find(id, signal);
  if (stored === undefined)
    throw new CoveyError('not-found', "The provider's credentials are missing from Consul.", {
      hint: 'Configure the provider again.',
    });
  return z.record(z.string(), z.string()).parse(JSON.parse(`${await vault.open(id, stored, signal)}`));
}

interface SettingsWrite {
  key: string;
  /** The key's index and secret when it was read. */
  previous: { index: number; secret?: string | undefined } | undefined;
  /** Undefined deletes the key and its secret. */
  settings: { by: string } | undefined;
  /** Undefined retains the stored credentials. */
  credentials?: Credentials | undefined;
}

/**
 * Writes settings with a field `secret` that names their encrypted credentials. New credentials get
 * a new name, so both change atomically. Errors: `conflict` after a concurrent change.
 */
export async function writeWithCredentials(
  { kv, vault }: CredentialDeps,
  { key, previous, settings, credentials }: SettingsWrite,
  signal: AbortSignal,
): Promise<void> {
  let secret = settings && !credentials ? previous?.secret : undefined;
  if (settings && credentials && Object.keys(credentials).length > 0) {
    secret = `ingress-${randomUUID()}`;
    await vault.set(
      { app: CLUSTER_APP_NAME, name: secret },
      Buffer.from(JSON.stringify(credentials)),
      settings.by,
      signal,
    );
  }
  const index = previous?.index ?? 0;
  const isWritten = settings
    ? (await kv.cas(key, JSON.stringify({ ...settings, secret }, null, 2), index, signal)) !== undefined
    : await kv.remove(key, index, signal);
  const unused = isWritten ? previous?.secret : secret;
  if (unused !== undefined && secret !== previous?.secret)
    await vault.remove({ app: CLUSTER_APP_NAME, name: unused }, signal);
  if (!isWritten)
    throw new CoveyError('conflict', `The settings in ${key} were changed concurrently.`, {
      hint: 'Try again.',
    });
}
