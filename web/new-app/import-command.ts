import { domainArgument } from '../domains/addresses.ts';
import { optionalFlag } from './command.ts';

export const EMPTY_IMPORT = { server: '', directory: '', name: '', domain: '', upstream: '', rehearse: true };

/** `[USER@]HOST[:PORT]`. */
export const SSH_SERVER = /^(\w[\w.-]*@)?(\w[\w.-]*|\[[\da-f:]+\])(:\d{1,5})?$/i;

/** Returns the arguments of `covey app import`, with placeholders for the missing parts. */
export function importCommandOf({
  server,
  directory,
  name,
  domain,
  upstream,
  rehearse,
}: typeof EMPTY_IMPORT): string[] {
  const host = SSH_SERVER.test(server) ? server : 'USER@HOST';
  const path = directory.startsWith('/') ? directory : '/DIRECTORY';
  return [
    'app',
    'import',
    /:\d+$/.test(host) ? `ssh://${host}${path}` : `${host}:${path}`,
    ...optionalFlag('--name', name),
    ...optionalFlag('--domain', domainArgument(domain, upstream)),
    ...(rehearse ? ['--rehearse'] : []),
  ];
}
