import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto';
import { CoveyError } from '../lib/errors.ts';

const BYTES = 32;
const ALGORITHM = 'aes-256-gcm';

/** A key of the cluster's secrets, which only nodes have. */
export interface SecretKey {
  /** SHA-256 of it, in hexadecimal: that may be told. */
  fingerprint: string;
  bytes: Buffer;
}

/** What is encrypted; all in base64 but for the key's fingerprint. */
export interface Encrypted {
  key: string;
  iv: string;
  tag: string;
  data: string;
}

/** Whoever else deploys an app of that name later has none of its secrets. */
export interface Holder {
  app: string;
  /** The tenant whose app it is; without one it is the operators'. */
  owner?: string | null | undefined;
}

/** Whose value it is: the same bytes in another place are not readable. */
export interface Place extends Holder {
  name: string;
}

export const newKey = (): SecretKey => keyOf(randomBytes(BYTES));

/** @throws CoveyError `invalid` for what is no key */
export function keyOf(bytes: Buffer): SecretKey {
  if (bytes.length === BYTES) return { fingerprint: createHash('sha256').update(bytes).digest('hex'), bytes };
  throw new CoveyError(
    'invalid',
    `An encryption key for secrets must have ${BYTES} bytes, not ${bytes.length}.`,
  );
}

export function encrypt({ fingerprint, bytes }: SecretKey, place: Place, value: Buffer): Encrypted {
  const iv = randomBytes(12);
  const cipher = createCipheriv(ALGORITHM, bytes, iv).setAAD(placeBytes(place));
  const data = Buffer.concat([cipher.update(value), cipher.final()]);
  return {
    key: fingerprint,
    iv: iv.toString('base64'),
    tag: cipher.getAuthTag().toString('base64'),
    data: data.toString('base64'),
  };
}

/** @throws CoveyError `invalid` where it was changed, or put in the place of another one */
export function decrypt({ bytes }: SecretKey, place: Place, { iv, tag, data }: Encrypted): Buffer {
  try {
    const options = { authTagLength: 16 };
    const decipher = createDecipheriv(ALGORITHM, bytes, Buffer.from(iv, 'base64'), options);
    decipher.setAAD(placeBytes(place)).setAuthTag(Buffer.from(tag, 'base64'));
    return Buffer.concat([decipher.update(Buffer.from(data, 'base64')), decipher.final()]);
  } catch (cause) {
    const { app, name } = place;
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

const placeBytes = (place: Place): Buffer => Buffer.from(pathOf(place));

/** None of the three has a slash in it, and no user is called "-". */
export const pathOf = ({ app, owner, name }: Place): string => `${app}/${owner || '-'}/${name}`;
