import { parseSiteAddress } from './address.ts';
import { type Caddyfile, type Directive, NESTING_DIRECTIVES, word } from './ast.ts';
import { caddyfileError } from './lexer.ts';

/**
 * Renames each logger, so that the name is unique to its owner. Logger names are global in Caddy:
 * the last of two definitions wins, and `default` is Caddy's own log.
 */
export function renameLoggers(file: Caddyfile, rename: (name: string) => string): Caddyfile {
  return mapDirectives(file, (item) => {
    if (item.name.text !== 'log' && item.name.text !== 'log_name') return item;
    return { ...item, args: item.args.map((arg) => ({ ...arg, text: rename(arg.text) })) };
  });
}

/**
 * Names each logger that has a block but no name. Caddy would number them across all apps, so a
 * change in one app would rename the loggers of another.
 */
export function nameLoggers(file: Caddyfile, nameOf: (index: number) => string): Caddyfile {
  let index = 0;
  return mapDirectives(file, (item) => {
    const isUnnamed = item.name.text === 'log' && item.args.length === 0 && item.block !== undefined;
    if (!isUnnamed) return item;
    index += 1;
    return { ...item, args: [word(nameOf(index), item.name.position)] };
  });
}

/**
 * Checks that loggers capture only the requests of the file's own hosts.
 * @throws CoveyError `invalid` if `hostnames` lists a host that the file does not declare
 */
export function checkLoggers(file: Caddyfile): void {
  const ownHosts = new Set(
    file.sites.flatMap(({ addresses }) => addresses.map((address) => parseSiteAddress(address).host)),
  );
  mapDirectives(file, (item) => {
    if (item.name.text !== 'log') return item;
    const hostnames = (item.block ?? []).filter(({ name }) => name.text === 'hostnames');
    for (const { text, position } of hostnames.flatMap(({ args }) => args)) {
      if (ownHosts.has(text.toLowerCase())) continue;
      throw caddyfileError(
        position,
        `"${text}" is not a host of this CADDYFILE`,
        'List only hosts from the site addresses in `hostnames`.',
      );
    }
    return item;
  });
}

/**
 * Applies `change` to each site directive in the file, including nested ones and those in snippets.
 */
function mapDirectives(file: Caddyfile, change: (item: Directive) => Directive): Caddyfile {
  const changeAll = (directives: readonly Directive[]): Directive[] =>
    directives.map((item) => {
      const hasNested = NESTING_DIRECTIVES.has(item.name.text) && item.block !== undefined;
      return change(hasNested ? { ...item, block: changeAll(item.block ?? []) } : item);
    });
  return {
    ...file,
    snippets: file.snippets.map((item) => ({ ...item, directives: changeAll(item.directives) })),
    sites: file.sites.map((site) => ({ ...site, directives: changeAll(site.directives) })),
  };
}
