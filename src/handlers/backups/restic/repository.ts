import { CoveyError } from '../../../lib/errors.ts';

/** A restic repository, with the secrets that open it. */
export interface ResticRepository {
  /** The URL in restic's format, without a password. */
  url: string;
  password: string;
  /**
   * The credentials of the storage backend, by the variable names in `BACKUP_STORE_CREDENTIALS`.
   */
  credentials: Readonly<Record<string, string>>;
}

/**
 * Returns the URL with the user and password of a REST server, because older restic versions read
 * them only from the URL.
 */
export function urlWithRestAccount({ url, credentials }: ResticRepository): string {
  const { RESTIC_REST_USERNAME: user = '', RESTIC_REST_PASSWORD: password = '' } = credentials;
  if (!url.startsWith('rest:') || user === '') return url;
  const account = `${encodeURIComponent(user)}:${encodeURIComponent(password)}@`;
  return url.replace(/^(rest:https?:\/\/)/, (scheme) => `${scheme}${account}`);
}

const HOST = String.raw`(?:[\w][\w.-]*@)?[\w][\w.-]*`;
const SFTP_URL = new RegExp(String.raw`^sftp://(${HOST})(?::(\d{1,5}))?/[^\s]+$`);
const SFTP_PATH = new RegExp(String.raw`^sftp:(${HOST}):[^\s]+$`);

/** Returns the ssh arguments for the host and port of an `sftp:` URL. */
export function sshHostArguments(url: string): string {
  const { host, port } = sftpTarget(url);
  return port === undefined ? host : `-p ${port} ${host}`;
}

/** Splits an `sftp:` URL. The path is absolute, or starts with `./` for the home directory. */
export function sftpTarget(url: string): { host: string; port: string | undefined; path: string } {
  const [, host = '', port] = SFTP_URL.exec(url) ?? SFTP_PATH.exec(url) ?? [];
  const path = url.replace(SFTP_URL.test(url) ? /^sftp:\/\/[^/]+\// : /^sftp:[^:]+:/, '');
  return { host, port, path: path.startsWith('/') ? path : `./${path}` };
}

const URL_PATTERNS = [
  /^\/[^\s]+$/,
  SFTP_URL,
  SFTP_PATH,
  /^rest:https?:\/\/[^\s@/]+\/?[^\s@]*$/,
  /^s3:[^\s@]+\/[^\s@]+$/,
];

/** @throws CoveyError `invalid` if `url` is not a supported backup store URL */
export function assertBackupStoreUrl(url: string): void {
  if (URL_PATTERNS.some((pattern) => pattern.test(url)) && !url.split('/').includes('..')) return;
  throw new CoveyError(
    'invalid',
    `${JSON.stringify(url.replace(/:[^:/@]+@/, ':***@'))} is not a valid backup store URL.`,
    {
      hint: 'Use a directory such as /mnt/backups, sftp:USER@HOST:/PATH, sftp://USER@HOST:PORT//PATH, rest:https://HOST/PATH or s3:https://HOST/BUCKET. Do not include a password.',
    },
  );
}
