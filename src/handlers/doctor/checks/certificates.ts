import {
  type Check,
  combineFindings,
  defineChecks,
  errorFinding,
  type Finding,
  okFinding,
  warningFinding,
} from '../../../lib/check.ts';
import { DAY_MS } from '../../../lib/durations.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { RootFingerprints } from '../../certificates/index.ts';

export interface CertificateValidity {
  file: string;
  from: Date;
  to: Date;
}

/** Reads the node's certificates from its disk. */
export interface CertificateSource {
  node: string;
  /** The node's address, for the command that reissues its certificate. */
  address: string | undefined;
  keyFile: string;
  /**
   * Returns the certificate as PEM if the CA, certificate and key match and belong to this node.
   * Ignores the dates.
   */
  load(): Promise<string>;
  /** Returns the validity periods of the CA's certificate and the node's. */
  validity(): Promise<readonly CertificateValidity[]>;
  /** Returns the permission bits of the key file. */
  keyMode(): Promise<number>;
  /** Returns the certificate that the peer is using, as PEM. */
  running(): string;
}

/** Renewal was due two months before this point, and an admin still has time to fix it. */
const EXPIRY_WARNING_MS = 60 * DAY_MS;
const EXPIRY_ERROR_MS = 14 * DAY_MS;

/** @param source undefined if the settings disable certificates */
export function certificateChecks(source: CertificateSource | undefined): Check[] {
  if (source === undefined) {
    const hint =
      'Remove `insecure` and `tls.enabled` from /etc/covey/covey.yml. ' +
      'See docs/guides/node-certificates.md, "Issue certificates".';
    const finding = warningFinding(
      "TLS is disabled: anyone who can reach the peer's port controls the peer",
      hint,
    );
    return defineChecks(hint, { certificates: async () => finding });
  }
  const issue = reissueHint(source);
  return defineChecks(issue, {
    certificates: async () =>
      checkRunningCertificate(source.node, (await source.load()) === source.running()),
    'certificate dates': async () => checkCertificateDates(await source.validity(), new Date(), issue),
    'certificate key': async () => checkKeyMode(source.keyFile, await source.keyMode()),
  });
}

function reissueHint({ node, address }: CertificateSource): string {
  const san = address === undefined ? '' : ` --san ${shellQuote(address)}`;
  return (
    'Renew the certificates of all nodes with `covey cluster ca renew`, as shown in ' +
    'docs/guides/node-certificates.md, "Renew certificates". To reissue only this one, ' +
    `run \`covey cluster ca issue ${node} --dir DIR --out OUT${san} --force\` on the machine that has ca.key, ` +
    'and copy OUT to /etc/covey/tls.'
  );
}

export function checkRunningCertificate(node: string, isLoaded: boolean): Finding {
  if (isLoaded) return okFinding(`the CA, certificate and key match, and belong to ${node}`);
  return warningFinding(
    'the peer still uses an older certificate',
    'Wait a minute for the peer to reload it, or run `docker restart covey-peer`.',
  );
}

export function checkCertificateDates(all: readonly CertificateValidity[], now: Date, hint: string): Finding {
  return combineFindings(all.map((one) => checkValidity(one, now, hint)));
}

function checkValidity({ file, from, to }: CertificateValidity, now: Date, hint: string): Finding {
  const day = (date: Date) => date.toISOString().slice(0, 10);
  if (to <= now) return errorFinding(`${file} expired on ${day(to)}`, hint);
  if (from > now) {
    const clock = `Check the clock with \`date\`, and set it if it is wrong. Otherwise, replace the certificate. ${hint}`;
    return errorFinding(
      `${file} is not valid until ${from.toISOString()}, and the current time is ${now.toISOString()}`,
      clock,
    );
  }
  const left = to.getTime() - now.getTime();
  const expiry = `${file} expires in ${Math.floor(left / DAY_MS)} days, on ${day(to)}`;
  if (left < EXPIRY_ERROR_MS) return errorFinding(expiry, hint);
  if (left < EXPIRY_WARNING_MS) return warningFinding(expiry, hint);
  return okFinding(`${file} is valid until ${day(to)}`);
}

/** Reports an error if the group or other users can access a private key. */
export function checkKeyMode(file: string, mode: number): Finding {
  const digits = (mode & 0o777).toString(8).padStart(3, '0');
  if ((mode & 0o077) === 0) return okFinding(`${file} has mode ${digits}`);
  return errorFinding(
    `${file} has mode ${digits}, so users other than root can access it`,
    `Run \`chmod 600 ${shellQuote(file)}\`.`,
  );
}

/**
 * @param readRoots undefined without TLS between peers, in which case each node has its own root
 */
export function internalRootChecks(
  readRoots: ((signal: AbortSignal) => Promise<RootFingerprints>) | undefined,
): Check[] {
  const hint =
    'If the check "consul" also fails, fix that first. Otherwise, ' +
    "run `docker exec covey-peer ls -l /data/caddy` to check Caddy's storage.";
  return defineChecks(hint, {
    'internal root': async (signal) =>
      readRoots === undefined
        ? okFinding('TLS between peers is disabled, so each node has its own root CA')
        : checkInternalRoot(await readRoots(signal)),
  });
}

export function checkInternalRoot({ isSeen, own, agreed }: RootFingerprints): Finding {
  if (!isSeen) {
    const upgrade = 'Run `docker compose up -d` with the docker-compose.yml of this version.';
    return warningFinding(
      "the peer cannot access Caddy's storage, so an app gets new certificates when it moves",
      upgrade,
    );
  }
  if (own === undefined)
    return warningFinding(
      'Caddy has not created a root CA yet',
      'Run `docker logs --tail 20 covey-caddy` to see the cause.',
    );
  const log = 'Run `docker logs --tail 50 covey-peer` to see the cause. The peer retries automatically.';
  if (agreed === undefined) return warningFinding("no node has published the cluster's root CA yet", log);
  if (own === agreed)
    return okFinding(`internal certificates chain to the cluster's root CA (${agreed.slice(0, 23)}…)`);
  return warningFinding(
    "internal certificates chain to this node's own root CA instead of the cluster's",
    log,
  );
}

export interface GitSource {
  /** The directory with `id` and `known_hosts`. */
  directory: string;
  /** Returns the permission bits of the SSH key, or undefined if there is no key. */
  keyMode(): Promise<number | undefined>;
  /** Returns the known hosts of the node, or else of the cluster. Returns undefined if there are none. */
  knownHosts(): Promise<string | undefined>;
}

export function gitChecks(source: GitSource): Check[] {
  return defineChecks(`Run \`ls -l ${shellQuote(source.directory)}\` to check the SSH files.`, {
    git: async () => checkGitSshFiles(source.directory, await source.keyMode(), await source.knownHosts()),
  });
}

export function checkGitSshFiles(
  directory: string,
  mode: number | undefined,
  knownHosts: string | undefined,
): Finding {
  if (mode === undefined)
    return okFinding(`no SSH key in ${directory}: only public repositories can be read`);
  if (!knownHosts?.trim()) {
    return errorFinding(
      `${directory}/known_hosts lists no hosts, so the SSH key cannot be used to read repositories`,
      'Run `ssh-keyscan HOST | covey cluster config set git.knownHosts`, then compare the fingerprints with those of the server.',
    );
  }
  const key = checkKeyMode(`${directory}/id`, mode);
  // ssh ignores a key that other users can access.
  return key.state === 'ok' ? okFinding('an SSH key and known hosts are configured') : key;
}
