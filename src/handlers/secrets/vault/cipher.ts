import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto';
import { CoveyError } from '../../../lib/errors.ts';

const KEY_BYTES = 32;
const ALGORITHM = 'aes-256-gcm';

/** A key that encrypts the cluster's secrets. Only the nodes have it. */
export interface SecretKey {
  /** The SHA-256 hash of the key, in hexadecimal. It is safe to disclose. */
  fingerprint: string;
  bytes: Buffer;
}

/** An encrypted value. `key` is the key's fingerprint, and the other fields are base64. */
export interface EncryptedSecret {
  key: string;
  iv: string;
  tag: string;
  data: string;
}

/**
 * An app and its owner. Another owner who later uses the same app name gets none of its secrets.
 */
export interface SecretHolder {
  app: string;
  /** The tenant who owns the app. If unset, the app belongs to the operators. */
  owner?: string | null | undefined;
}

/** Identifies a secret. A value that was encrypted for one ID cannot be decrypted under another. */
export interface SecretId extends SecretHolder {
  name: string;
}

export const generateSecretKey = (): SecretKey => secretKeyFromBytes(randomBytes(KEY_BYTES));

/** @throws CoveyError `invalid` if `bytes` has the wrong length */
export function secretKeyFromBytes(bytes: Buffer): SecretKey {
  if (bytes.length === KEY_BYTES)
    return { fingerprint: createHash('sha256').update(bytes).digest('hex'), bytes };
  throw new CoveyError(
    'invalid',
    `An encryption key for secrets must have ${KEY_BYTES} bytes, not ${bytes.length}.`,
  );
}

export function encryptSecret(
  { fingerprint, bytes }: SecretKey,
  secretId: SecretId,
  value: Buffer,
): EncryptedSecret {
  const iv = randomBytes(12);
  const cipher = createCipheriv(ALGORITHM, bytes, iv).setAAD(associatedData(secretId));
  const data = Buffer.concat([cipher.update(value), cipher.final()]);
  return {
    key: fingerprint,
    iv: iv.toString('base64'),
    tag: cipher.getAuthTag().toString('base64'),
    data: data.toString('base64'),
  };
}

/** @throws CoveyError `invalid` if the value was modified, or was encrypted for another secret */
export function decryptSecret(
  { bytes }: SecretKey,
  secretId: SecretId,
  { iv, tag, data }: EncryptedSecret,
): Buffer {
  try {
    const options = { authTagLength: 16 };
    const decipher = createDecipheriv(ALGORITHM, bytes, Buffer.from(iv, 'base64'), options);
    decipher.setAAD(associatedData(secretId)).setAuthTag(Buffer.from(tag, 'base64'));
    return Buffer.concat([decipher.update(Buffer.from(data, 'base64')), decipher.final()]);
  } catch (cause) {
    const { app, name } = secretId;
    throw new CoveyError(
      'invalid',
      `Cannot decrypt the secret ${name} of ${app}: its stored value was modified.`,
      {
        cause,
        hint: `Set it again with \`covey secret set ${app} ${name}\`.`,
      },
    );
  }
}

const associatedData = (secretId: SecretId): Buffer => Buffer.from(secretPathOf(secretId));

/**
 * Returns `APP/OWNER/NAME`. This is unambiguous: no part contains a slash, and no user is named
 * "-".
 */
export const secretPathOf = ({ app, owner, name }: SecretId): string => `${app}/${owner || '-'}/${name}`;
