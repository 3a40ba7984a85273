import { type Check, checks, error, type Finding, ok, together, warning } from './check.ts';

export interface Validity {
  file: string;
  from: Date;
  to: Date;
}

/** The certificates of a node, as they lie on its disk. */
export interface CertificateSource {
  node: string;
  /** Address that the others use, for the command that issues anew. */
  address: string | undefined;
  keyFile: string;
  /** PEM, if authority, certificate and key belong together and are this node's; dates apart. */
  load(): Promise<string>;
  /** Of the authority and of the node. */
  validity(): Promise<readonly Validity[]>;
  /** Permission bits of the key's file. */
  keyMode(): Promise<number>;
  /** The certificate that the peer runs with, PEM. */
  running(): string;
}

const DAY = 24 * 60 * 60 * 1000;
/** It should have been renewed two months before this; there is time for somebody to see to it. */
const SOON = 60 * DAY;
const NOW = 14 * DAY;

/** @param source undefined: the settings switch certificates off */
export function certificateChecks(source: CertificateSource | undefined): Check[] {
  if (source === undefined) {
    const hint =
      'Remove `insecure` and `tls.enabled` from /etc/covey/covey.yml. ' +
      'See docs/guides/node-certificates.md, "Issue certificates".';
    const finding = warning("TLS is disabled: anyone who can reach the peer's port controls the peer", hint);
    return checks(hint, { certificates: async () => finding });
  }
  const issue = reissue(source);
  return checks(issue, {
    certificates: async () => judgeRunning(source.node, (await source.load()) === source.running()),
    'certificate dates': async () => judgeDates(await source.validity(), new Date(), issue),
    'certificate key': async () => judgeKeyMode(source.keyFile, await source.keyMode()),
  });
}

function reissue({ node, address }: CertificateSource): string {
  const san = address === undefined ? '' : ` --san ${address}`;
  return (
    'Renew the certificates of all nodes with `covey ca renew`, as shown in ' +
    'docs/guides/node-certificates.md, "Renewal". To reissue only this one, ' +
    `run \`covey ca issue ${node} --dir DIR --out OUT${san} --force\` on the machine that has ca.key, ` +
    'and copy OUT to /etc/covey/tls.'
  );
}

export function judgeRunning(node: string, isLoaded: boolean): Finding {
  if (isLoaded) return ok(`the CA, certificate and key match, and belong to ${node}`);
  return warning(
    'the peer still uses an older certificate',
    'Wait a minute for the peer to reload it, or run `docker restart covey-peer`.',
  );
}

export function judgeDates(all: readonly Validity[], now: Date, hint: string): Finding {
  return together(all.map((one) => judgeDate(one, now, hint)));
}

function judgeDate({ file, from, to }: Validity, now: Date, hint: string): Finding {
  const day = (date: Date) => date.toISOString().slice(0, 10);
  if (to <= now) return error(`${file} expired on ${day(to)}`, hint);
  if (from > now) {
    const clock = `Check the clock with \`date\`, and set it if it is wrong. Otherwise, replace the certificate. ${hint}`;
    return error(
      `${file} is not valid until ${from.toISOString()}, and the current time is ${now.toISOString()}`,
      clock,
    );
  }
  const left = to.getTime() - now.getTime();
  const ends = `${file} expires in ${Math.floor(left / DAY)} days, on ${day(to)}`;
  if (left < NOW) return error(ends, hint);
  if (left < SOON) return warning(ends, hint);
  return ok(`${file} is valid until ${day(to)}`);
}

/** A key that others can read is theirs too. */
export function judgeKeyMode(file: string, mode: number): Finding {
  const digits = (mode & 0o777).toString(8).padStart(3, '0');
  if ((mode & 0o077) === 0) return ok(`${file} has mode ${digits}`);
  return error(
    `${file} has mode ${digits}, so users other than root can access it`,
    `Run \`chmod 600 ${file}\`.`,
  );
}

/** The root of a node's internal certificates, and that of the cluster, by their fingerprints. */
export interface Roots {
  /** False where the peer does not see what Caddy keeps. */
  isSeen: boolean;
  /** Undefined before Caddy has made one. */
  own: string | undefined;
  /** Undefined before a node has said which it is. */
  agreed: string | undefined;
}

/** @param look undefined: without TLS between peers each node has a root of its own */
export function internalRootChecks(look: ((signal: AbortSignal) => Promise<Roots>) | undefined): Check[] {
  const hint =
    'If the check "consul" also fails, fix that first. Otherwise, ' +
    "run `docker exec covey-peer ls -l /data/caddy` to check Caddy's storage.";
  return checks(hint, {
    'internal root': async (signal) =>
      look === undefined
        ? ok('TLS between peers is disabled, so each node has its own root CA')
        : judgeRoots(await look(signal)),
  });
}

export function judgeRoots({ isSeen, own, agreed }: Roots): Finding {
  if (!isSeen) {
    const upgrade = 'Run `docker compose up -d` with the docker-compose.yml of this version.';
    return warning(
      "the peer cannot access Caddy's storage, so an app gets new certificates when it moves",
      upgrade,
    );
  }
  if (own === undefined)
    return warning(
      'Caddy has not created a root CA yet',
      'Run `docker logs --tail 20 covey-caddy` to see the cause.',
    );
  const log = 'Run `docker logs --tail 50 covey-peer` to see the cause. The peer retries automatically.';
  if (agreed === undefined) return warning("no node has published the cluster's root CA yet", log);
  if (own === agreed)
    return ok(`internal certificates chain to the cluster's root CA (${agreed.slice(0, 23)}…)`);
  return warning("internal certificates chain to this node's own root CA instead of the cluster's", log);
}

export interface GitSource {
  /** Folder with `id` and `known_hosts`. */
  folder: string;
  /** Permission bits of the key; undefined where there is none. */
  keyMode(): Promise<number | undefined>;
  /** Text of `known_hosts`; undefined where there is none. */
  knownHosts(): Promise<string | undefined>;
}

export function gitChecks(source: GitSource): Check[] {
  return checks(`Run \`ls -l ${source.folder}\` to check the SSH files.`, {
    git: async () => judgeGit(source.folder, await source.keyMode(), await source.knownHosts()),
  });
}

export function judgeGit(folder: string, mode: number | undefined, knownHosts: string | undefined): Finding {
  if (mode === undefined) return ok(`no SSH key in ${folder}: only public repositories can be read`);
  if (!knownHosts?.trim()) {
    return error(
      `${folder}/known_hosts lists no hosts, so the SSH key cannot be used to read repositories`,
      `Run \`ssh-keyscan HOST >> ${folder}/known_hosts\`, then compare the fingerprints with those of the server.`,
    );
  }
  const key = judgeKeyMode(`${folder}/id`, mode);
  // ssh does not use such a key
  return key.state === 'ok' ? ok('an SSH key and known hosts are configured') : key;
}
