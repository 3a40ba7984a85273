import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import type { PeerCertificate } from 'node:tls';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { readIfThere } from '../lib/files.ts';
import type { Logger } from '../lib/logger.ts';
import type { Caller, Role } from './handler.ts';

/** What a connection is opened with, as PEM texts. */
export interface Keys {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** Goes with each call; then `cert` and `key` are empty. */
  readonly token?: string;
}

/** Certificates of this process, checked, and whose they are. */
export interface TlsMaterial extends Caller, Keys {
  readonly notAfter: Date;
  /** Of a peer: `apply` is called after each change of its certificates, for who took copies. */
  readonly onChange?: (apply: () => void) => void;
}

/** Who has no certificate yet trusts nobody: without the empty list Node trusts the public ones. */
export function keysOf({ ca, cert, key }: Keys) {
  return { ca: ca === '' ? [] : ca, cert, key, minVersion: 'TLSv1.3' as const };
}

export interface TlsPaths {
  ca: string;
  cert: string;
  key: string;
  /** The same certificate with a later end, as the cluster has renewed it. It need not be there. */
  renewed?: string;
}

const reissue =
  'Renew the certificates of all nodes with `covey ca renew`, as shown in docs/guides/node-certificates.md, "Renewal". To issue only a new one, run `covey ca issue NAME --dir DIR --out DIR`.';

/**
 * Loads the CA's certificate, our own and its key, and checks that they belong together and are
 * valid now. `expect` refuses a certificate of another role or name: peers know each other by the
 * name.
 * @throws CoveyError `not-found` or `invalid`, naming the file.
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
  role?: Role;
  name?: string;
}

/** Certificates that belong together, whatever their dates, and the files that they are from. */
export interface ReadTls {
  material: TlsMaterial;
  dated: readonly { file: string; certificate: X509Certificate }[];
}

/** @throws CoveyError `invalid` where one has ended or is not valid yet */
function assertDates({ dated }: ReadTls, now = new Date()): void {
  for (const { file, certificate } of dated) checkDates(file, certificate, now);
}

/** As `loadTls`, but for the dates: those are to be looked at by whoever uses it. */
export async function readTls(paths: TlsPaths, expect: Expected = {}): Promise<ReadTls> {
  // One after the other: of several that are missing the same one is named each time.
  const ca = await mustRead(paths.ca);
  const cert = await mustRead(paths.cert);
  const key = await mustRead(paths.key);
  const authority = parse(paths.ca, 'certificate', () => new X509Certificate(ca));
  const own = parse(paths.cert, 'certificate', () => new X509Certificate(cert));
  const privateKey = parse(paths.key, 'private key', (): KeyObject => createPrivateKey(key));

  if (!authority.ca) throw invalid(`${paths.ca} is not a CA certificate.`);
  if (!own.checkIssued(authority) || !own.verify(authority.publicKey)) {
    throw invalid(`${paths.cert} was not issued by the CA in ${paths.ca}.`);
  }
  if (!own.checkPrivateKey(privateKey))
    throw invalid(`${paths.key} does not match the certificate ${paths.cert}.`);
  const caller = identity(own.toLegacyObject());
  if (caller === undefined) {
    throw invalid(`${paths.cert} must specify a name (CN) and a role (OU "peer" or "operator").`);
  }
  if (expect.role !== undefined && expect.role !== caller.role) {
    throw invalid(`${paths.cert} is for the role "${caller.role}", but "${expect.role}" is required.`);
  }
  if (expect.name !== undefined && expect.name !== caller.name) {
    throw invalid(`${paths.cert} is for the node "${caller.name}", but this node is "${expect.name}".`);
  }
  const renewed = paths.renewed === undefined ? undefined : await readIfThere(paths.renewed);
  const later = renewed === undefined ? undefined : renewalOf(own, renewed, authority);
  const latest = later ?? own;
  return {
    material: { ca, cert: (later && renewed) ?? cert, key, ...caller, notAfter: latest.validToDate },
    dated: [
      { file: paths.ca, certificate: authority },
      { file: (later && paths.renewed) ?? paths.cert, certificate: latest },
    ],
  };
}

/**
 * The certificate in `text` if it is `own` with a later end: by the same authority, for the same
 * key and all the same names. Where it comes from need not be trusted.
 */
export function renewalOf(
  own: X509Certificate,
  text: string,
  authority: X509Certificate,
): X509Certificate | undefined {
  let other: X509Certificate;
  try {
    other = new X509Certificate(text);
  } catch {
    return undefined; // what can't be read renews nothing; the own certificate stays
  }
  const isSame =
    other.subject === own.subject &&
    other.subjectAltName === own.subjectAltName &&
    other.publicKey.equals(own.publicKey) &&
    other.checkIssued(authority) &&
    other.verify(authority.publicKey);
  return isSame && other.validToDate > own.validToDate ? other : undefined;
}

/** Name and role of a certificate that TLS has verified; undefined: none that we know. */
export function identity(certificate: { subject: PeerCertificate['subject'] }): Caller | undefined {
  const { CN: name, OU: role } = certificate.subject ?? {};
  if (typeof name !== 'string' || name === '') return undefined;
  if (role !== 'peer' && role !== 'operator') return undefined;
  return { name, role };
}

async function mustRead(path: string): Promise<string> {
  const text = await readIfThere(path);
  if (text === undefined) throw new CoveyError('not-found', `${path} is missing.`, { hint: reissue });
  return text;
}

function parse<T>(path: string, what: string, read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw invalid(`${path} does not contain a valid ${what} in PEM format.`, cause);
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
  return new CoveyError('invalid', message, { cause, hint: reissue });
}

/** A peer's certificates as they are now: who reads `cert` later may get another one. */
export interface LiveTls extends TlsMaterial {
  /** Reads the files again. What can't be used is logged, and what was had before stays. */
  refresh(): Promise<void>;
}

/**
 * The certificates of a node's peer. It needs none to look after the volumes and apps of its own
 * node, so whatever is wrong with them is no reason not to start: with one that has ended the
 * others refuse it, without one it refuses them too.
 */
export async function openLiveTls(options: {
  paths: TlsPaths;
  node: string;
  logger: Pick<Logger, 'error' | 'info'>;
}): Promise<LiveTls> {
  const { paths, node, logger } = options;
  const changes: (() => void)[] = [];
  let wrong = '';
  const live: LiveTls = {
    ca: '',
    cert: '',
    key: '',
    notAfter: new Date(0),
    name: node,
    role: 'peer',
    onChange: (apply) => changes.push(apply),
    refresh,
  };

  async function refresh(): Promise<void> {
    let now = '';
    try {
      const found = await readTls(paths, { role: 'peer', name: node });
      const { ca, cert, key } = found.material;
      const isSame = ca === live.ca && cert === live.cert && key === live.key;
      Object.assign(live, found.material);
      if (!isSame) for (const apply of changes) apply();
      assertDates(found);
    } catch (thrown) {
      const { message, hint } = asCoveyError(thrown);
      now = message;
      if (now !== wrong)
        logger.error(
          { hint },
          `Other peers will reject this peer, but the apps on this node keep running: ${message}`,
        );
    }
    if (now === '' && wrong !== '') logger.info('The certificate of this peer is valid again');
    wrong = now;
  }

  await refresh();
  return live;
}
