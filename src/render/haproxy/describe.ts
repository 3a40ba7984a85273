import { parseBindPorts } from './line.ts';
import { frontendBinds, type HaproxyBackend, type HaproxyDefinition, type HaproxyEntry } from './sections.ts';

/** Consecutive ports of a frontend, with one of the backends that may serve them. */
export interface HaproxyListener {
  readonly entry: string;
  /** Both are 0 for a rule on one of covey's own frontends. */
  readonly first: number;
  readonly last: number;
  readonly isLoopback: boolean;
  readonly backend: HaproxyBackend;
  /** The entry's own lines that test the client's address, password or certificate. */
  readonly restrictions: readonly string[];
}

const LOOPBACK_BIND = /^(?:ipv[46]@)?(?:127\.[\d.]+|localhost|\[?::1\]?):[\d-]+$/;
const TESTS_CLIENT = /(?:^\s*acl\s+\S+\s+|\{\s*)(?:src[\s,]|http_auth)/;

/** Describes the ports on which a definition accepts clients. A `peer_port` is among them if a `bind` has it. */
export function describeHaproxy(definition: HaproxyDefinition): HaproxyListener[] {
  return Object.entries(definition).flatMap(([name, entry]) => {
    const binds = bindsOf(entry);
    const isOwn = (backend: HaproxyBackend, { first, last }: { first: number; last: number }) =>
      backend.peer_port === first && first === last;
    return binds.flatMap(({ verifiesClients, ...bind }) => {
      // A frontend with several ports usually has a backend for each, with that `peer_port`. Any other
      // backend may serve every port.
      const hasOwn = entry.backends.some((backend) => isOwn(backend, bind));
      const serves = (backend: HaproxyBackend) =>
        !hasOwn || isOwn(backend, bind) || !binds.some((other) => isOwn(backend, other));
      return entry.backends.filter(serves).map((backend) => {
        const { use_backend_option: condition = '', options = [] } = backend;
        const lines = [...(entry.frontend?.options ?? []), condition, ...options];
        const tests = lines.filter((line) => TESTS_CLIENT.test(line));
        const restrictions = verifiesClients ? ['verify required', ...tests] : tests;
        return { entry: name, ...bind, backend, restrictions };
      });
    });
  });
}

function bindsOf({ frontend }: HaproxyEntry) {
  if (frontend === undefined) return [{ first: 0, last: 0, isLoopback: false, verifiesClients: false }];
  return frontendBinds(frontend).flatMap((bind) => {
    const verifiesClients = /\sverify\s+required\b/.test(bind);
    return (bind.trim().split(/\s+/)[0] ?? '').split(',').flatMap((address) => {
      const ranges = parseBindPorts(address);
      const isLoopback = LOOPBACK_BIND.test(address);
      if (typeof ranges === 'string') return [];
      return ranges.map(([first, last]) => ({ first, last, isLoopback, verifiesClients }));
    });
  });
}
