import { isSecretSetting } from '../../config/cluster-keys.ts';
import type { ConfigReply__Output as ConfigReply } from '../../generated/covey/v1/ConfigReply.ts';
import { formatTable, sanitizeLine } from '../output.ts';

const MAX_CELL_CHARS = 60;

const STATE_PHRASES: Readonly<Record<string, string>> = {
  pending: 'is still applying the settings',
  failed: 'has a problem with the settings',
  unreachable: 'is unreachable, and applies the settings when it is back',
};

function valueCell(value: string, isSecret: boolean): string {
  const lines = value.split('\n').length;
  const cell = lines > 1 ? `(${lines} lines)` : `${isSecret ? '(secret) ' : ''}${value}`;
  return cell.length > MAX_CELL_CHARS ? `${cell.slice(0, MAX_CELL_CHARS - 1)}…` : cell || '-';
}

/** Returns a line for each node that has not applied the settings. */
export const nodeStateLines = ({ nodes }: ConfigReply): string[] =>
  nodes
    .filter(({ state }) => state !== 'applied')
    .map(({ node, state, message }) => sanitizeLine(`${node} ${STATE_PHRASES[state] ?? state}. ${message}`));

/** Returns a line for each node's own value of these settings. */
export const overrideLines = ({ nodes }: ConfigReply, keys: readonly string[]): string[] =>
  nodes.flatMap(({ node, overrides }) =>
    overrides
      .filter(({ key, additional }) => keys.includes(key) && !additional)
      .map(({ key, source }) => sanitizeLine(`${node} overrides ${key} in ${source}.`)),
  );

/** Formats the cluster's values, each followed by the nodes' own values. */
export function formatSettingsList(reply: ConfigReply, withDefaults: boolean): string {
  const clusterRows = reply.settings
    .filter(({ source }) => withDefaults || source !== 'default')
    .map(({ key, value, secret, source }) => [key, valueCell(value, secret && source !== 'default'), source]);
  // Nodes with the same override share a row.
  const nodeRows = new Map<string, string[]>();
  for (const { node, overrides } of reply.nodes)
    for (const { key, value, source, additional } of overrides) {
      const id = JSON.stringify([key, value, source]);
      const earlier = nodeRows.get(id)?.at(-1);
      const cell = additional ? '(additional hosts)' : valueCell(value, isSecretSetting(key));
      nodeRows.set(id, [key, cell, earlier ? `${earlier}, ${node}` : `${source} on ${node}`]);
    }
  const rows = [...clusterRows, ...nodeRows.values()].toSorted(([a = ''], [b = '']) => a.localeCompare(b));
  const empty = 'The cluster has no settings. Run `covey cluster config list --all` to see the defaults.';
  const states = nodeStateLines(reply);
  return [
    formatTable(['KEY', 'VALUE', 'SOURCE'], rows, empty),
    ...(states.length > 0 ? ['', ...states] : []),
  ].join('\n');
}

/** Formats the result of `set` or `unset`. */
export function formatSettingsChange(
  reply: ConfigReply,
  verb: 'Set' | 'Unset',
  keys: readonly string[],
): string {
  const applied = reply.nodes.filter(({ state }) => state === 'applied').length;
  return [
    `${verb} ${keys.join(', ')}. Nodes up to date: ${applied} of ${reply.nodes.length}.`,
    ...overrideLines(reply, keys),
    ...nodeStateLines(reply),
  ].join('\n');
}
