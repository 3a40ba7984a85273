import { shellQuote } from '../../../lib/shell-quote.ts';
import { sftpTarget } from './repository.ts';

/**
 * Returns advice if an `sftp:HOST:PATH` URL has what looks like a port. Restic treats the number as
 * a directory, which is valid, and connects to port 22.
 */
export function sftpPortHint(url: string): string | undefined {
  const [, host, port, path] = /^sftp:([^/:]+):(\d{1,5})(?::|(?=\/)|$)(.*)$/.exec(url) ?? [];
  if (port === undefined) return undefined;
  const corrected = `sftp://${host}:${port}/${path || '.'}`;
  return `In this form of URL, ${port} is part of the path. If it is the port, run \`covey backup store ${shellQuote(corrected)}\`.`;
}

/** The command keeps the setting's other keys, because setting a value replaces all of it. */
export function unknownHostKeyHint(url: string): string {
  const { host, port } = sftpTarget(url);
  const scan = [...(port ? ['-p', port] : []), host.replace(/^.*@/, '')];
  return (
    "Add the server's key to `git.knownHosts`, and compare its fingerprint with the server's: " +
    `\`(covey cluster config show git.knownHosts 2>/dev/null; ssh-keyscan ${scan.map(shellQuote).join(' ')}) | covey cluster config set git.knownHosts\`.`
  );
}
