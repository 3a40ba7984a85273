import { balancedServerState, isBalancedBackend } from './balance.ts';

/**
 * Returns the server state (`show servers state`) with which the next HAProxy process may start. It
 * includes only servers that are unchanged in the new configuration, because HAProxy would prefer a
 * saved port to a changed one.
 * @param state version 1 of the format, as the runtime API prints it
 * @param config the text of the haproxy.cfg that is about to be loaded
 */
export function retainedServerState(state: string, config: string): string {
  const targets = serverTargets(config);
  const lines = state.split('\n').filter((line) => {
    const fields = line.split(' ');
    const [, backend, , server] = fields;
    // Retain the version line and the comment that names the columns.
    if (fields.length < 19) return line === '1' || line.startsWith('#');
    if (line.startsWith('#')) return true;
    const target = targets.get(`${backend}/${server}`);
    // Retain the health of each node that serves a multi-node port at an unchanged address.
    // Otherwise a node that is down would be treated as healthy until its first check.
    if (isChecked(fields) && !isBalancedBackend(backend) && target === `${fields[4]}:${fields[18]}`)
      return true;
    // For other servers, only the resolved address of a DNS name is worth retaining.
    return target === `${fields[17]}:${fields[18]}`;
  });
  return `${[...lines, ...balancedServerState(state, targets)].join('\n')}\n`;
}

/** Tests HAProxy's `CHK_ST_ENABLED` flag. */
const isChecked = (fields: readonly string[]): boolean => (Number(fields[13]) & 4) !== 0;

/** Returns the `host:port` of each server in a rendered configuration, by `backend/server`. */
function serverTargets(config: string): Map<string, string> {
  const targets = new Map<string, string>();
  let backend = '';
  for (const line of config.split('\n')) {
    const [keyword, name = '', target = ''] = line.trim().split(/\s+/);
    if (!line.startsWith(' ') && keyword !== undefined && keyword !== '')
      backend = keyword === 'backend' ? name : '';
    if (keyword === 'server' && backend !== '') targets.set(`${backend}/${name}`, target);
  }
  return targets;
}
