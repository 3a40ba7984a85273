import { expect, it } from 'vitest';
import { z } from 'zod';
import { NO_LIMITS } from '../../../../src/access/people.ts';
import { COMPOSE_KEYS, templateUseOf } from '../../../../src/app/compose/keys.ts';
import { projectModelSchema } from '../../../../src/app/compose/model.ts';
import { checkTenantPolicy } from '../../../../src/app/tenant/policy.ts';
import { isolatedServiceRule } from '../../../../src/docker/preview/service-rules.ts';

interface JsonSchema {
  properties?: Record<string, JsonSchema>;
  additionalProperties?: JsonSchema;
  items?: JsonSchema;
  anyOf?: JsonSchema[];
}

/** Returns every key of a schema, with the path of its mapping as the table spells it. */
function keysOf(schema: JsonSchema, path: readonly string[] = []): [path: string, key: string][] {
  const { properties = {}, additionalProperties, items, anyOf = [] } = schema;
  const item = items ?? additionalProperties;
  return [
    ...Object.entries(properties).flatMap(([key, value]): [string, string][] => [
      [path.join('.'), key],
      ...keysOf(value, [...path, key]),
    ]),
    ...(item ? keysOf(item, [...path, '*']) : []),
    ...anyOf.flatMap((option) => keysOf(option, path)),
  ];
}

/** The mappings that the table treats as one value of their parent's key. */
const WHOLE_VALUES = [
  'networks.*.ipam',
  'services.*.build.secrets.*',
  'services.*.build.ulimits.*',
  'services.*.configs.*',
  'services.*.deploy.resources',
  'services.*.deploy.resources.limits',
  'services.*.deploy.resources.reservations',
  'services.*.deploy.restart_policy',
  'services.*.devices.*',
  'services.*.secrets.*',
];

const table: Record<string, object> = COMPOSE_KEYS;
const keysMissingIn = (schema: z.ZodType): string[] =>
  keysOf(z.toJSONSchema(schema) as JsonSchema)
    .filter(([path, key]) => !WHOLE_VALUES.includes(path) && !Object.hasOwn(table[path] ?? {}, key))
    .map(([path, key]) => `${path}.${key}`);

it('the table of Compose keys has a row for every key of the schema', () => {
  expect(keysMissingIn(projectModelSchema)).toEqual([]);
});

it('the comparison of the schema with the table finds a nested key without a row', () => {
  const service = z.looseObject({ volumes: z.array(z.looseObject({ later: z.string() })).nullish() });
  const schema = projectModelSchema.extend({ services: z.record(z.string(), service) });
  expect(keysMissingIn(schema)).toEqual(['services.*.volumes.*.later']);
});

it.each(['later', 'constructor', '__proto__'])(
  'tenants, templates and previews may not use the service key %s, which has no row',
  (key) => {
    const web = Object.fromEntries([[key, 'a']]);
    const scope = {
      limits: NO_LIMITS,
      project: 'shop',
      releaseDir: '/r',
      driver: 'ours',
      leaving: new Set<string>(),
      taken: [],
    };
    expect(checkTenantPolicy({ services: { web } }, scope, [])).toMatchObject([
      { what: `service web: ${key}: this setting is not on the allowlist for tenants` },
    ]);
    expect(templateUseOf('services.*', key)).toBe('access');
    const refusals: string[] = [];
    isolatedServiceRule({ dir: '/r', written: [] })(web, {
      use: 'preview',
      path: 'web',
      warnings: [],
      refusals,
    });
    expect(refusals).toEqual([expect.stringContaining(`web.${key}`)]);
  },
);
