import type { ClusterSetting__Output as ClusterSetting } from '../../src/generated/covey/v1/ClusterSetting.ts';
import type { ConfigReply__Output as ConfigReply } from '../../src/generated/covey/v1/ConfigReply.ts';
import type { SettingOverride__Output as SettingOverride } from '../../src/generated/covey/v1/SettingOverride.ts';
import { describeSetting, SETTING_CATALOG } from './catalog.ts';

/** A value from the nodes' own files, with all nodes that have it. */
export type SharedOverride = SettingOverride & { nodes: string[] };

export function groupOverrides({ nodes }: ConfigReply, key: string): SharedOverride[] {
  const groups = new Map<string, SharedOverride>();
  for (const { node, overrides } of nodes)
    for (const override of overrides.filter((each) => each.key === key)) {
      const id = JSON.stringify(override);
      groups.set(id, { ...override, nodes: [...(groups.get(id)?.nodes ?? []), node] });
    }
  return [...groups.values()];
}

/** Returns the settings in the order of the catalog, including those that only nodes have. */
export function listSettings({ settings, nodes }: ConfigReply): ClusterSetting[] {
  const byKey = new Map(settings.map((setting) => [setting.key, setting]));
  for (const { key } of nodes.flatMap(({ overrides }) => overrides))
    if (!byKey.has(key)) byKey.set(key, { key, value: '', secret: true, source: 'node', changed: 0, by: '' });
  return [...new Set([...Object.keys(SETTING_CATALOG), ...byKey.keys()])].flatMap(
    (key) => byKey.get(key) ?? [],
  );
}

/**
 * Returns the command that stores these values. It names a secret without its value, which the CLI
 * then reads from a prompt or a file. At most one of the settings may be a secret.
 */
export function configSetCommand(
  changes: readonly Pick<ClusterSetting, 'key' | 'value' | 'secret'>[],
): string[] {
  const input = changes.find(({ secret }) => secret) ?? changes.find(({ value }) => value.includes('\n'));
  const pairs = changes
    .filter((each) => each !== input && !each.secret)
    .map(({ key, value }) => `${key}=${value}`);
  const file = input && describeSetting(input.key).isMultiline ? ['--file', 'FILE'] : [];
  return ['cluster', 'config', 'set', ...pairs, ...(input ? [input.key] : []), ...file];
}
