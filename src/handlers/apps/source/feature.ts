import type { Core, Feature } from '../../feature.ts';
import type { OperationsFeature } from '../../operations/feature.ts';
import type { SecretsFeature } from '../../secrets/feature.ts';
import { changeSourceHandler } from './change-source.ts';
import { SOURCE_ACCESS_RULES } from './rules.ts';

/** `covey source`: changes the repository, the branch or the project directory of an app. */
export function sourceFeature(
  { engine }: Core,
  { withProgressLog }: OperationsFeature,
  { vault }: SecretsFeature,
): Feature {
  return {
    rules: SOURCE_ACCESS_RULES,
    handlers: { Cluster: { ChangeSource: withProgressLog(changeSourceHandler({ ...engine, vault })) } },
  };
}
