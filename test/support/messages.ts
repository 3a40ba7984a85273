import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { currentProtos } from './proto-baseline.ts';

const protos = currentProtos();

export const clusterService = protos.lookupService('covey.v1.Cluster');

const camelCase = (name: string) => name.replace(/_(.)/g, (_, next: string) => next.toUpperCase());

/**
 * Generates messages of a type in the form that handlers use. `textOf` generates the strings for
 * each field name.
 */
export function messagesOf(
  type: protobuf.Type,
  textOf: (field: string) => fc.Arbitrary<string>,
): fc.Arbitrary<Record<string, unknown>> {
  const fields = type.fieldsArray.map((field) => {
    field.resolve();
    const name = camelCase(field.name);
    const single = valuesOf(field, name, textOf);
    if (field.map) return [name, fc.dictionary(fc.constantFrom('cause', 'address', 'by'), single)] as const;
    return [name, field.repeated ? fc.array(single, { maxLength: 4 }) : single] as const;
  });
  return fc.record(Object.fromEntries(fields));
}

function valuesOf(
  { resolvedType, type }: protobuf.Field,
  name: string,
  textOf: (field: string) => fc.Arbitrary<string>,
): fc.Arbitrary<unknown> {
  if (resolvedType instanceof protobuf.Type) return messagesOf(resolvedType, textOf);
  if (resolvedType instanceof protobuf.Enum) return fc.constantFrom(...Object.keys(resolvedType.values));
  if (type === 'string') return textOf(name);
  if (type === 'bool') return fc.boolean();
  if (type === 'bytes') return fc.constant(Buffer.from('bytes'));
  return fc.nat(5);
}

/**
 * Returns a request that names `app` in every field that can name an app. All other fields have
 * their default values.
 */
export function requestForApp(
  type: protobuf.Type,
  app: { name: string; repo: string; branch: string },
): Record<string, unknown> {
  const value = (field: protobuf.Field): unknown => {
    const { name } = field;
    const { resolvedType } = field.resolve();
    if (resolvedType instanceof protobuf.Type) {
      // Only the first field of a oneof is set.
      if (field.partOf && field.partOf.fieldsArray[0] !== field) return null;
      return requestForApp(resolvedType, app);
    }
    if (name === 'app' || (name === 'name' && type.name === 'AppRef')) return app.name;
    if (name === 'target' && type.name === 'LinkRequest') return app.name;
    if (name === 'apps') return [app.name];
    if (name === 'repo' || name === 'branch') return app[name];
    if (field.type === 'string') return '';
    return field.type === 'bool' ? false : 0;
  };
  return Object.fromEntries(
    type.fieldsArray.map((field) => {
      const single = value(field);
      return [camelCase(field.name), field.repeated && !Array.isArray(single) ? [] : single];
    }),
  );
}
