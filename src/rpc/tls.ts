import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { createSecureContext, type PeerCertificate, type SecureContext } from 'node:tls';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { readIfExists } from '../lib/files.ts';
import type { Logger } from '../lib/logger.ts';
import type { Caller, CertificateRole } from './handler.ts';

/** The credentials for opening a connection, in PEM format. */
export interface TlsKeys {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** If set, it is sent with each call, and `cert` and `key` are empty. */
  readonly token?: string;
}

/** The validated certificates of this process, and the identity that they contain. */
export interface TlsMaterial extends Caller, TlsKeys {
  readonly notAfter: Date;
  /**
   * Set for a peer. Calls `apply` after each change of the certificates, so that copies can be
   * updated.
   */
  readonly onChange?: (apply: () => void) => void;
}

/**
 * Returns the options for `node:tls`. An empty CA becomes an empty list, which trusts no one.
 * Otherwise Node.js would trust the public CAs.
 */
export function tlsOptionsOf({ ca, cert, key }: TlsKeys) {
  return { ca: ca === '' ? [] : ca, cert, key, minVersion: 'TLSv1.3' as const };
}

const secureContexts = new WeakMap<TlsKeys, { pem: string; context: SecureContext }>();

/** Returns a client's TLS context. It is cached until the keys change, because parsing them is slow. */
export function secureContextOf(keys: TlsKeys): SecureContext {
  const pem = [keys.ca, keys.cert, keys.key].join('\0');
  const cached = secureContexts.get(keys);
  if (cached?.pem === pem) return cached.context;
  const context = createSecureContext(tlsOptionsOf(keys));
  secureContexts.set(keys, { pem, context });
  return context;
}

export interface TlsPaths {
  ca: string;
  cert: string;
  key: string;
  /** The cluster's renewal of `cert`, with a later expiry. The file may be missing. */
  renewed?: string;
}

const REISSUE_HINT =
  'Renew the certificates of all nodes with `covey cluster ca renew`, as shown in docs/guides/node-certificates.md, "Renew certificates". To issue only a new one, run `covey cluster ca issue NAME --dir DIR --out DIR`.';

/**
 * Loads the CA certificate and this process's certificate and key, and checks that they match and
 * are currently valid. `expect` rejects a certificate with another role or name, because peers
 * identify each other by name.
 * @throws CoveyError `not-found` or `invalid`, naming the file
 */
export async function loadTls(
  paths: TlsPaths,
  options: { expect?: Expected; now?: Date } = {},
): Promise<TlsMaterial> {
  const { expect = {}, now = new Date() } = options;
  const read = await readTls(paths, expect);
  assertDates(read, now);
  return read.material;
}

interface Expected {
  role?: CertificateRole;
  name?: string;
}

/** Matching certificates whose dates have not been checked, with the files that they came from. */
export interface UndatedTls {
  material: TlsMaterial;
  certificates: readonly { file: string; certificate: X509Certificate }[];
}

/** @throws CoveyError `invalid` if a certificate has expired or is not valid yet */
function assertDates({ certificates }: UndatedTls, now = new Date()): void {
  for (const { file, certificate } of certificates) checkDates(file, certificate, now);
}

/** Like `loadTls`, but leaves checking the validity dates to the caller. */
export async function readTls(paths: TlsPaths, expect: Expected = {}): Promise<UndatedTls> {
  // Read sequentially, so that the error always names the same file if several are missing.
  const ca = await mustRead(paths.ca);
  const cert = await mustRead(paths.cert);
  const key = await mustRead(paths.key);
  const caCertificate = parse(paths.ca, 'certificate', () => new X509Certificate(ca));
  const own = parse(paths.cert, 'certificate', () => new X509Certificate(cert));
  const privateKey = parse(paths.key, 'private key', (): KeyObject => createPrivateKey(key));

  if (!caCertificate.ca) throw invalid(`${paths.ca} is not a CA certificate.`);
  if (!own.checkIssued(caCertificate) || !own.verify(caCertificate.publicKey)) {
    throw invalid(`${paths.cert} was not issued by the CA in ${paths.ca}.`);
  }
  if (!own.checkPrivateKey(privateKey))
    throw invalid(`${paths.key} does not match the certificate ${paths.cert}.`);
  const caller = certificateIdentity(own.toLegacyObject());
  if (caller === undefined) {
    throw invalid(`${paths.cert} must specify a name (CN) and a role (OU "peer" or "operator").`);
  }
  if (expect.role !== undefined && expect.role !== caller.role) {
    throw invalid(`${paths.cert} is for the role "${caller.role}", but "${expect.role}" is required.`);
  }
  if (expect.name !== undefined && expect.name !== caller.name) {
    throw invalid(`${paths.cert} is for the node "${caller.name}", but this node is "${expect.name}".`);
  }
  const renewed = paths.renewed === undefined ? undefined : await readIfExists(paths.renewed);
  const renewal = renewed === undefined ? undefined : renewalOf(own, renewed, caCertificate);
  const latest = renewal ?? own;
  return {
    material: { ca, cert: (renewal && renewed) ?? cert, key, ...caller, notAfter: latest.validToDate },
    certificates: [
      { file: paths.ca, certificate: caCertificate },
      { file: (renewal && paths.renewed) ?? paths.cert, certificate: latest },
    ],
  };
}

/**
 * Returns the certificate in `text` if it is a renewal of `own`: it has the same CA, key and names,
 * and a later expiry. The text may come from an untrusted source.
 */
export function renewalOf(
  own: X509Certificate,
  text: string,
  caCertificate: X509Certificate,
): X509Certificate | undefined {
  let other: X509Certificate;
  try {
    other = new X509Certificate(text);
  } catch {
    return undefined; // An unreadable renewal is ignored, and the current certificate stays in use.
  }
  const isSame =
    other.subject === own.subject &&
    other.subjectAltName === own.subjectAltName &&
    other.publicKey.equals(own.publicKey) &&
    other.checkIssued(caCertificate) &&
    other.verify(caCertificate.publicKey);
  return isSame && other.validToDate > own.validToDate ? other : undefined;
}

/**
 * Returns the name and role of a verified certificate, or undefined if either is missing or
 * invalid.
 */
export function certificateIdentity(certificate: {
  subject: PeerCertificate['subject'];
}): Caller | undefined {
  const { CN: name, OU: role } = certificate.subject ?? {};
  if (typeof name !== 'string' || name === '') return undefined;
  if (role !== 'peer' && role !== 'operator') return undefined;
  return { name, role };
}

async function mustRead(path: string): Promise<string> {
  const text = await readIfExists(path);
  if (text === undefined) throw new CoveyError('not-found', `${path} is missing.`, { hint: REISSUE_HINT });
  return text;
}

function parse<T>(path: string, kind: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw invalid(`${path} does not contain a valid ${kind} in PEM format.`, cause);
  }
}

function checkDates(path: string, certificate: X509Certificate, now: Date): void {
  if (certificate.validToDate <= now) {
    throw invalid(`${path} expired on ${certificate.validToDate.toISOString()}.`);
  }
  if (certificate.validFromDate > now) {
    throw invalid(
      `${path} is not valid before ${certificate.validFromDate.toISOString()}, and the system time is ${now.toISOString()}.`,
    );
  }
}

function invalid(message: string, cause?: unknown): CoveyError {
  return new CoveyError('invalid', message, { cause, hint: REISSUE_HINT });
}

/** A peer's current certificates. The fields change when the certificates are reloaded. */
export interface LiveTls extends TlsMaterial {
  /**
   * Reloads the files. If they are unusable, it logs the problem and retains the previous values.
   */
  refresh(): Promise<void>;
}

/**
 * Loads the certificates of a node's peer. A problem with them never prevents the start, because
 * the peer can manage its own node's volumes and apps without them. Other peers reject an expired
 * certificate. Without any certificate, this peer also rejects them.
 */
export async function openLiveTls(options: {
  paths: TlsPaths;
  node: string;
  logger: Pick<Logger, 'error' | 'info'>;
}): Promise<LiveTls> {
  const { paths, node, logger } = options;
  const listeners: (() => void)[] = [];
  let lastProblem = '';
  const live: LiveTls = {
    ca: '',
    cert: '',
    key: '',
    notAfter: new Date(0),
    name: node,
    role: 'peer',
    onChange: (apply) => listeners.push(apply),
    refresh,
  };

  async function refresh(): Promise<void> {
    let problem = '';
    try {
      const loaded = await readTls(paths, { role: 'peer', name: node });
      const { ca, cert, key } = loaded.material;
      const isSame = ca === live.ca && cert === live.cert && key === live.key;
      Object.assign(live, loaded.material);
      if (!isSame) for (const apply of listeners) apply();
      assertDates(loaded);
    } catch (thrown) {
      const { message, hint } = asCoveyError(thrown);
      problem = message;
      if (problem !== lastProblem)
        logger.error(
          { hint },
          `Other peers will reject this peer, but the apps on this node keep running: ${message}`,
        );
    }
    if (problem === '' && lastProblem !== '') logger.info('The certificate of this peer is valid again');
    lastProblem = problem;
  }

  await refresh();
  return live;
}

/**
 * Prevents keys from leaving the node without TLS.
 * @throws CoveyError `refused`
 */
export function assertPeersUseTls(encrypted: boolean): void {
  if (encrypted) return;
  throw new CoveyError('refused', 'Cannot send keys to another node, because the peers do not use TLS.', {
    hint: 'Set up node certificates. See docs/guides/node-certificates.md.',
  });
}
