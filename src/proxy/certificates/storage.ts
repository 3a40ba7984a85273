import { pollFor } from '../../lib/retry.ts';
import { isUnderWildcard, isWildcardHost } from '../../render/wildcards.ts';
import { createCaddyDirectories } from './directories.ts';
import {
  CERTIFICATE_EXTENSIONS,
  certificateDirectoryOf,
  isSafeDirectoryName,
  MAX_CERTIFICATE_FILE_LENGTH,
  managedNameOf,
  type SiteCertificate,
} from './names.ts';
import {
  isSignedByRoot,
  type KeyPair,
  parseLeafCertificate,
  parseRootKeyPair,
  type RootKeyPair,
} from './x509.ts';

/** The name of Caddy's internal CA, both for its directory and as an issuer. */
const LOCAL = 'local';

export const isInternalCertificate = ({ issuer }: Pick<SiteCertificate, 'issuer'>): boolean =>
  issuer === LOCAL;

const CA_PATH = ['pki', 'authorities', LOCAL] as const;

/** How to retry reading a certificate while Caddy is replacing its files one by one. */
const READ_RETRY = { intervalMs: 50, maxChecks: 4 };

/**
 * The on-disk storage of the node's Caddy: the certificates and keys of sites and of the internal
 * CA.
 */
export interface CaddyStorage {
  /** False if the peer cannot access Caddy's directory. */
  isAccessible(): Promise<boolean>;
  /**
   * Returns the complete certificates of these hosts, from all issuers. For a wildcard, that
   * includes the certificates of the hosts under it, which Caddy orders on demand.
   */
  certificates(hosts: readonly string[]): Promise<SiteCertificate[]>;
  /** Returns the complete certificates of exactly these hosts or wildcards, from all issuers. */
  certificatesNamed(hosts: readonly string[]): Promise<SiteCertificate[]>;
  /** Returns the directory names of the certificates other than internal ones. */
  acmeDirectories(): Promise<Pick<SiteCertificate, 'issuer' | 'host'>[]>;
  /** Returns one issuer's certificate for exactly this host or wildcard, if it is complete. */
  certificate(issuer: string, host: string): Promise<SiteCertificate | undefined>;
  /**
   * Stores a certificate, unless the existing one for that issuer and host is valid for at least as
   * long. Caddy uses it when it loads a configuration with that host, and does not request another
   * one.
   */
  store(received: SiteCertificate): Promise<'kept' | 'is here' | 'is of no use'>;
  /**
   * Returns the root of the internal CA, or undefined if Caddy has not created it or it is
   * incomplete.
   */
  root(): Promise<RootKeyPair | undefined>;
  /**
   * Whether the root signed Caddy's intermediate certificate. True if either is missing, because
   * Caddy then creates a new one.
   */
  isConsistent(): Promise<boolean>;
  /**
   * Installs the root. On its next load, Caddy creates an intermediate certificate that chains to
   * it.
   */
  installRoot(root: KeyPair): Promise<void>;
  /**
   * Removes the internal certificates that chain to another root, except those of hosts in the
   * Caddyfile `served`.
   */
  removeFromOtherRoots(root: KeyPair, served: string): Promise<void>;
  /**
   * Returns the complete internal certificates that chain to another root, each with its managed
   * name.
   */
  listFromOtherRoots(root: KeyPair): Promise<(SiteCertificate & { name: string })[]>;
  /**
   * Removes a certificate. Caddy cannot renew a certificate that it has in memory but not on disk.
   */
  remove(of: Pick<SiteCertificate, 'issuer' | 'host'>): Promise<void>;
  /** Cleans up the unfinished writes of a killed peer. */
  sweep(): Promise<void>;
}

/** @param path the `caddy` directory in Caddy's data directory */
export function openCaddyStorage(path: string): CaddyStorage {
  const directories = createCaddyDirectories(path);

  async function read(issuer: string, host: string): Promise<SiteCertificate | undefined> {
    const text = (kind: keyof typeof CERTIFICATE_EXTENSIONS) =>
      directories.read('certificates', issuer, host, `${host}${CERTIFICATE_EXTENSIONS[kind]}`);
    const [certificate, key, metadata] = [
      await text('certificate'),
      await text('key'),
      await text('metadata'),
    ];
    if (certificate === undefined || key === undefined || metadata === undefined) return undefined;
    if ([certificate, key, metadata].some(({ length }) => length > MAX_CERTIFICATE_FILE_LENGTH))
      return undefined;
    return { issuer, host, certificate, key, metadata };
  }

  /** Retries until the key matches the certificate, because Caddy replaces the files one by one. */
  async function readConsistent(issuer: string, host: string): Promise<SiteCertificate | undefined> {
    const attempt = async (): Promise<SiteCertificate | null | undefined> => {
      const found = await read(issuer, host);
      if (found === undefined) return null;
      return parseLeafCertificate(found) === undefined ? undefined : found;
    };
    return (await pollFor(attempt, READ_RETRY)) ?? undefined;
  }

  /**
   * Returns the directory names of the internal certificates that chain to another root or are
   * incomplete.
   */
  async function hostsWithOtherRoot(root: string): Promise<string[]> {
    const others: string[] = [];
    // Hundreds of chains end in the same certificate, so cache the result.
    const results = new Map<string, boolean>();
    for (const host of (await directories.list('certificates', LOCAL)).filter(isSafeDirectoryName)) {
      const chain =
        (await directories.read(
          'certificates',
          LOCAL,
          host,
          `${host}${CERTIFICATE_EXTENSIONS.certificate}`,
        )) ?? '';
      const lastCertificate = chain.slice(chain.lastIndexOf('-----BEGIN CERTIFICATE-----'));
      const chainsToRoot = results.get(lastCertificate) ?? isSignedByRoot(lastCertificate, root);
      results.set(lastCertificate, chainsToRoot);
      if (!chainsToRoot) others.push(host);
    }
    return others;
  }

  /** Returns the certificates of `hosts`, and those of all hosts under `wildcards`. */
  async function readAll(hosts: readonly string[], wildcards: readonly string[]): Promise<SiteCertificate[]> {
    const found: SiteCertificate[] = [];
    for (const issuer of (await directories.list('certificates')).filter(isSafeDirectoryName).toSorted()) {
      const stored = wildcards.length === 0 ? [] : await directories.list('certificates', issuer);
      const covered = stored.filter((host) => wildcards.some((each) => isUnderWildcard(host, each)));
      const names = new Set([...hosts.map(certificateDirectoryOf), ...covered.toSorted()]);
      for (const host of [...names].filter(isSafeDirectoryName)) {
        const certificate = await readConsistent(issuer, host);
        if (certificate !== undefined) found.push(certificate);
      }
    }
    return found;
  }

  const readCaFile = (name: string) => directories.read(...CA_PATH, name);

  async function root(): Promise<RootKeyPair | undefined> {
    const [certificate, key] = [await readCaFile('root.crt'), await readCaFile('root.key')];
    if (certificate === undefined || key === undefined) return undefined;
    return parseRootKeyPair({ certificate, key });
  }

  return {
    isAccessible: directories.isAccessible,
    certificates: (hosts) => readAll(hosts, hosts.filter(isWildcardHost)),
    certificatesNamed: (hosts) => readAll(hosts, []),
    acmeDirectories: async () => {
      const issuers = (await directories.list('certificates')).filter(isSafeDirectoryName);
      const external = issuers.filter((issuer) => issuer !== LOCAL);
      const list = async (issuer: string) =>
        (await directories.list('certificates', issuer)).map((host) => ({ issuer, host }));
      return (await Promise.all(external.map(list))).flat();
    },
    certificate: (issuer, host) => readConsistent(issuer, certificateDirectoryOf(host)),
    store: async (received) => {
      const { issuer, host, certificate, key, metadata } = received;
      const until = parseLeafCertificate(received)?.validToDate.getTime() ?? 0;
      if (until <= Date.now()) return 'is of no use';
      const present = await readConsistent(issuer, host);
      const presentUntil = (present && parseLeafCertificate(present)?.validToDate.getTime()) ?? 0;
      if (presentUntil >= until) return 'is here';
      await directories.put(['certificates', issuer, host], {
        [`${host}${CERTIFICATE_EXTENSIONS.certificate}`]: certificate,
        [`${host}${CERTIFICATE_EXTENSIONS.key}`]: key,
        [`${host}${CERTIFICATE_EXTENSIONS.metadata}`]: metadata,
      });
      return 'kept';
    },
    root,
    isConsistent: async () => {
      const [found, chain] = [await root(), await readCaFile('intermediate.crt')];
      return found === undefined || chain === undefined || isSignedByRoot(chain, found.certificate);
    },
    // Replace the entire directory, or Caddy would keep signing with the old root's intermediate.
    installRoot: ({ certificate, key }) =>
      directories.put(CA_PATH, { 'root.crt': certificate, 'root.key': key }),
    removeFromOtherRoots: async ({ certificate: root }, served) => {
      // A host that is only a substring of a served one also keeps its certificate, which is
      // harmless.
      const servedNames = certificateDirectoryOf(served);
      for (const host of await hostsWithOtherRoot(root))
        if (!servedNames.includes(host.replace(/^wildcard_/, '')))
          await directories.remove('certificates', LOCAL, host);
    },
    listFromOtherRoots: async ({ certificate: root }) => {
      const found: (SiteCertificate & { name: string })[] = [];
      for (const host of await hostsWithOtherRoot(root)) {
        const certificate = await readConsistent(LOCAL, host);
        if (certificate === undefined || isSignedByRoot(certificate.certificate, root)) continue;
        const name = managedNameOf(certificate);
        if (name !== undefined) found.push({ ...certificate, name });
      }
      return found;
    },
    remove: ({ issuer, host }) => directories.remove('certificates', issuer, host),
    sweep: directories.sweep,
  };
}
