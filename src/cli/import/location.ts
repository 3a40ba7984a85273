import { posix } from 'node:path';
import { CoveyError } from '../../lib/errors.ts';

/** A directory on another machine. */
interface ImportLocation {
  /** The destination for `ssh`. */
  destination: string;
  /** Absolute, or relative to the user's home directory. */
  directory: string;
}

const URL_FORM = /^(ssh:\/\/[^/]+?):?(\/.*)$/s;
const SCP_FORM = /^([^@:/[\]]+@)?(?:\[([^\]]+)\]|([^@:/[\]]+)):(?!\/\/|\d+:)(.+)$/s;

/**
 * Parses `[USER@]HOST:DIRECTORY` or `ssh://[USER@]HOST[:PORT]/DIRECTORY`.
 * @throws CoveyError `invalid`
 */
export function parseImportLocation(text: string): ImportLocation {
  const [, url, urlPath] = URL_FORM.exec(text) ?? [];
  const [, user = '', address, host, scpPath] = SCP_FORM.exec(text) ?? [];
  const directory = urlPath?.replace(/^\/~/, '~') ?? scpPath;
  if (directory === undefined || /\p{Cc}/u.test(text))
    throw new CoveyError('invalid', `${JSON.stringify(text)} does not name a host and a directory.`, {
      hint: 'Use the form `user@host:/srv/shop`, or `ssh://user@host:2222/srv/shop` for another port.',
    });
  return {
    destination: url ?? `${user}${address ?? host}`,
    directory: posix.normalize(directory.replace(/^~(\/|$)/, './')).replace(/(?<=.)\/$/, ''),
  };
}
