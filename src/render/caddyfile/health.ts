import { type Caddyfile, type Directive, NESTING_DIRECTIVES } from './ast.ts';

/**
 * Removes the active health checks from all proxies, for use while the app's requests are held. No
 * request may reach the containers then, and a container that is stopped briefly would stay marked
 * as down until the next check, long after it is back.
 */
export function withoutHealthChecks(file: Caddyfile): Caddyfile {
  const removeChecks = (directives: readonly Directive[]): Directive[] =>
    directives.map((item) => {
      const isProxy = ['reverse_proxy', 'php_fastcgi'].includes(item.name.text);
      if (item.block === undefined || !(isProxy || NESTING_DIRECTIVES.has(item.name.text))) return item;
      const block = isProxy ? item.block.filter(({ name }) => !isCheck(name.text)) : item.block;
      return { ...item, block: removeChecks(block) };
    });
  return {
    ...file,
    sites: file.sites.map((each) => ({ ...each, directives: removeChecks(each.directives) })),
  };
}

const isCheck = (name: string): boolean => name.startsWith('health_');
