import { z } from 'zod';
import { coveyExtensionSchema } from '../../src/app/settings/extension.ts';
import { clusterFileSchema } from '../../src/cli/cluster-file/schema.ts';

/** The path of the schema, relative to the root of the repository and of the npm package. */
export const COMPOSE_SCHEMA_FILE = 'schema/compose.schema.json';

/** Returns a JSON Schema for a complete compose file. It validates only `x-covey`. */
export function composeJsonSchema(): object {
  const composeFile = z.looseObject({ 'x-covey': coveyExtensionSchema.nullish() }).meta({
    title: 'Compose file with x-covey',
    description:
      'Validates the settings for covey. Use it together with the schema of the Compose Specification.',
  });
  // Editors support draft 7 best.
  return z.toJSONSchema(composeFile, { target: 'draft-7', io: 'input' });
}

export const CLUSTER_SCHEMA_FILE = 'schema/cluster.schema.json';

export function clusterJsonSchema(): object {
  const schema = z.toJSONSchema(clusterFileSchema.meta({ title: 'covey cluster file' }), {
    target: 'draft-7',
    io: 'input',
  });
  return { ...schema, patternProperties: { '^x-': { description: 'Ignored. It can hold YAML anchors.' } } };
}
