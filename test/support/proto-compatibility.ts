import protobuf from 'protobufjs';

/**
 * Returns one line for each change in `after` that peers and clients built from `before` would
 * misinterpret. If there are none, both versions can run side by side. Fields and enum values may
 * be added. A removed one must have its number and name `reserved`. Calls, messages and enums must
 * never be removed.
 */
export function incompatibilities(before: protobuf.Root, after: protobuf.Root): string[] {
  before.resolveAll();
  after.resolveAll();
  return compareNamespaces(before, after);
}

function compareNamespaces(before: protobuf.NamespaceBase, after: protobuf.NamespaceBase): string[] {
  return before.nestedArray.flatMap((old) => {
    const current = after.get(old.name);
    const name = nameOf(old);
    if (old instanceof protobuf.Service)
      return current instanceof protobuf.Service
        ? compareServices(old, current)
        : [`service ${name} is gone`];
    if (old instanceof protobuf.Enum)
      return current instanceof protobuf.Enum ? compareEnums(old, current) : [`enum ${name} is gone`];
    if (old instanceof protobuf.Type) {
      if (!(current instanceof protobuf.Type)) return [`message ${name} is gone`];
      return [...compareMessages(old, current), ...compareNamespaces(old, current)];
    }
    if (!(old instanceof protobuf.Namespace)) return [];
    return current instanceof protobuf.Namespace
      ? compareNamespaces(old, current)
      : [`package ${name} is gone`];
  });
}

function compareServices(before: protobuf.Service, after: protobuf.Service): string[] {
  return before.methodsArray.flatMap((old) => {
    const current = after.methods[old.name];
    const name = nameOf(old);
    if (current === undefined) return [`rpc ${name} is gone`];
    return difference(`rpc ${name}`, signatureOf(old), signatureOf(current));
  });
}

function signatureOf(method: protobuf.Method): string {
  const side = (type: protobuf.Type | null, streams: boolean | undefined) =>
    `${streams ? 'stream ' : ''}${type === null ? '?' : nameOf(type)}`;
  const { resolvedRequestType: request, resolvedResponseType: response } = method;
  return `(${side(request, method.requestStream)}) returns (${side(response, method.responseStream)})`;
}

function compareMessages(before: protobuf.Type, after: protobuf.Type): string[] {
  const fields = before.fieldsArray.flatMap((old) => {
    const current = after.fieldsById[old.id];
    if (current !== undefined)
      return difference(`field ${nameOf(before)} ${old.id}`, fieldText(old), fieldText(current));
    return missingReservations(`field ${nameOf(old)} = ${old.id}`, old, after);
  });
  return [...fields, ...droppedReservations(before, after)];
}

/** Describes everything that a field's wire and JSON encodings depend on. */
function fieldText(field: protobuf.Field): string {
  const type = field.resolvedType === null ? field.type : nameOf(field.resolvedType);
  const oneof = field.partOf && !isOptional(field) ? ` in oneof ${field.partOf.name}` : '';
  if (field instanceof protobuf.MapField) return `map<${field.keyType}, ${type}> ${field.name}`;
  const label = field.repeated ? 'repeated ' : isOptional(field) ? 'optional ' : '';
  return `${label}${type} ${field.name}${oneof}`;
}

const isOptional = ({ options }: protobuf.Field): boolean => options?.proto3_optional === true;

function compareEnums(before: protobuf.Enum, after: protobuf.Enum): string[] {
  const values = Object.entries(before.values).flatMap(([name, id]) => {
    const label = `value ${nameOf(before)}.${name}`;
    const current = after.values[name];
    if (current !== undefined) return difference(label, String(id), String(current));
    const other = after.valuesById[id];
    if (other !== undefined) return [`${label} = ${id} is now named ${other}`];
    return missingReservations(`${label} = ${id}`, { id, name }, after);
  });
  return [...values, ...droppedReservations(before, after)];
}

type Reserving = protobuf.Type | protobuf.Enum;

function missingReservations(
  label: string,
  { id, name }: { id: number; name: string },
  after: Reserving,
): string[] {
  const free = [
    ...(isReserved(after, id, id) ? [] : [`number ${id}`]),
    ...(after.isReservedName(name) ? [] : [`name "${name}"`]),
  ];
  return free.length === 0 ? [] : [`${label} is gone, and its ${free.join(' and its ')} not reserved`];
}

/**
 * Reports reservations that were dropped. They must stay, because an older version may still send
 * those fields.
 */
function droppedReservations(before: Reserving, after: Reserving): string[] {
  return (before.reserved ?? []).flatMap((entry) => {
    if (typeof entry === 'string')
      return after.isReservedName(entry)
        ? []
        : [`${nameOf(before)}: the name "${entry}" is not reserved any more`];
    const [from = 0, to = from] = entry;
    return isReserved(after, from, to)
      ? []
      : [`${nameOf(before)}: the numbers ${from} to ${to} are not reserved any more`];
  });
}

/** Replaces the library's `isReservedId`, which treats the last number of a range as free. */
const isReserved = ({ reserved }: Reserving, from: number, to: number): boolean =>
  (reserved ?? []).some(
    (entry) => typeof entry !== 'string' && (entry[0] ?? 0) <= from && (entry[1] ?? 0) >= to,
  );

const difference = (label: string, before: string, after: string): string[] =>
  before === after ? [] : [`${label} was ${before}, and is ${after}`];

const nameOf = ({ fullName }: protobuf.ReflectionObject): string => fullName.replace(/^\./, '');
