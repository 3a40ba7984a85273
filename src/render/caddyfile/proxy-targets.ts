// Every host to which the proxy directives of a CADDYFILE can connect, also through placeholders.
import { canonicalHost } from '../hosts.ts';
import { readCaddyfile } from './app.ts';
import { type Directive, type Word, withoutMatcher } from './ast.ts';
import { printCaddyfile } from './printer.ts';
import { withoutSnippets } from './snippets.ts';
import { createCaddyValidationContext } from './validation-context.ts';

const PROXY_DIRECTIVES = ['reverse_proxy', 'php_fastcgi', 'forward_auth'];

/** The lines in the block of a proxy directive, at any depth, that have addresses as arguments. */
const ADDRESS_LINES = [
  'to',
  'dynamic',
  'name',
  'health_upstream',
  'forward_proxy_url',
  'network_proxy',
  'url',
];

/** Captures what precedes the host, the host, and what follows it. */
const ADDRESS = /^((?:[a-z\d+]+:\/\/(?:[^@/]*@)?|tcp[46]?\/)?)(\[[^\]]+\]|[^/:]+)(.*)$/is;

/** An address in a proxy directive. */
export interface ProxyTarget {
  /** In the form of `canonicalHost`. An address with placeholders can have several. */
  hosts: string[];
  isLiteral: boolean;
}

/**
 * Returns the CADDYFILE with other hosts in the addresses for which `hostFor` returns one. An address with
 * placeholders is replaced as a whole. Without any change, the text is returned as it is.
 * @throws CoveyError `invalid`
 */
export function withProxyTargets(
  caddyfile: string,
  hostFor: (target: ProxyTarget) => string | undefined,
): string {
  const file = withoutSnippets(readCaddyfile(caddyfile));
  const { expand } = createCaddyValidationContext(file, []);
  let isChanged = false;
  const replace = (word: Word): Word => {
    const isLiteral = !word.text.includes('{');
    const hosts = (expand(word.text) ?? []).flatMap(
      (text) => canonicalHost(ADDRESS.exec(text)?.[2] ?? '') ?? [],
    );
    const host = hosts.length > 0 ? hostFor({ hosts, isLiteral }) : undefined;
    if (host === undefined) return word;
    isChanged = true;
    const [, before = '', , after = ''] = (isLiteral && ADDRESS.exec(word.text)) || [];
    return { ...word, text: `${before}${host}${after}` };
  };
  const visit = (item: Directive, isInProxy: boolean): Directive => {
    const name = item.name.text;
    const isProxy = PROXY_DIRECTIVES.includes(name);
    const candidates = isProxy
      ? withoutMatcher(item)
      : isInProxy && ADDRESS_LINES.includes(name)
        ? item.args
        : [];
    // The first argument of these lines is the name of a module.
    const addresses = ['dynamic', 'network_proxy'].includes(name) ? candidates.slice(1, 2) : candidates;
    return {
      ...item,
      args: item.args.map((word) => (addresses.includes(word) ? replace(word) : word)),
      ...(item.block && { block: item.block.map((line) => visit(line, isInProxy || isProxy)) }),
    };
  };
  const sites = file.sites.map((site) => ({
    ...site,
    directives: site.directives.map((each) => visit(each, false)),
  }));
  return isChanged ? `# caddy v2\n${printCaddyfile({ ...file, sites })}` : caddyfile;
}
