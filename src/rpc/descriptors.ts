import type { PackageDefinition } from '@grpc/proto-loader';
import protobuf from 'protobufjs';
import descriptors from 'protobufjs/ext/descriptor.js';
import { loadProtoFiles, PROTO_DIRECTORY } from './proto-files.ts';

/** Returns the definitions for gRPC reflection. */
export function reflectionDefinition(): PackageDefinition {
  const fileDescriptorProtos = encodeFileDescriptors(loadProtoFiles({ keepCase: true }), PROTO_DIRECTORY);
  // The reflection service uses only the file descriptors of a definition.
  return { covey: { format: 'Protocol Buffer 3 EnumDescriptorProto', type: {}, fileDescriptorProtos } };
}

/**
 * Returns one encoded FileDescriptorProto for each file of `root`, as protoc would write it, with
 * file names relative to `directory`. The descriptors that protobufjs creates work in proto-loader,
 * but strict clients, including all Go clients, reject them. The files must be proto3 and loaded
 * with `keepCase`, because a descriptor has the original field names.
 */
export function encodeFileDescriptors(root: protobuf.Root, directory: string): Buffer[] {
  root.resolveAll();
  const nameOf = ({ filename }: protobuf.ReflectionObject) =>
    filename?.startsWith(directory) ? filename.slice(directory.length) : (filename ?? '');
  const files = Map.groupBy(topLevel(root), nameOf);
  return [...files].map(([name, objects]) => {
    const dependencies = new Set(objects.flatMap(referencedTypes).map((object) => nameOf(outermost(object))));
    const file = {
      name,
      package: objects[0]?.parent?.fullName.slice(1) ?? '',
      dependency: [...dependencies].filter((other) => other !== name),
      messageType: objects.filter(isMessage).map(describeMessage),
      enumType: objects.filter(isEnum).map(describeEnum),
      service: objects.filter((each) => each instanceof protobuf.Service).map(describeService),
      syntax: 'proto3',
    };
    return Buffer.from(descriptors.FileDescriptorProto.encode(file as never).finish());
  });
}

const isMessage = (object: unknown): object is protobuf.Type => object instanceof protobuf.Type;
const isEnum = (object: unknown): object is protobuf.Enum => object instanceof protobuf.Enum;

/** Returns the messages, enums and services that are not nested in a message. */
function topLevel(namespace: protobuf.NamespaceBase): protobuf.ReflectionObject[] {
  return namespace.nestedArray.flatMap((each) =>
    each instanceof protobuf.Namespace && !isMessage(each) && !(each instanceof protobuf.Service)
      ? topLevel(each)
      : [each],
  );
}

function outermost(object: protobuf.ReflectionObject): protobuf.ReflectionObject {
  return isMessage(object.parent) ? outermost(object.parent) : object;
}

/** Returns the messages and enums that `object` refers to. */
function referencedTypes(object: protobuf.ReflectionObject): protobuf.ReflectionObject[] {
  const types = isMessage(object)
    ? [
        ...object.fieldsArray.map(({ resolvedType }) => resolvedType),
        ...object.nestedArray.flatMap(referencedTypes),
      ]
    : object instanceof protobuf.Service
      ? object.methodsArray.flatMap((each) => [each.resolvedRequestType, each.resolvedResponseType])
      : [];
  return types.filter((type) => type !== null);
}

function describeMessage(message: protobuf.Type): object {
  // Each `optional` field has a synthetic oneof, and those must follow the declared ones.
  const oneofs = message.oneofsArray.toSorted((a, b) => Number(isSynthetic(a)) - Number(isSynthetic(b)));
  const maps = message.fieldsArray.filter((field) => field instanceof protobuf.MapField);
  const { ranges, names } = reserved(message.reserved);
  return {
    name: message.name,
    field: message.fieldsArray.map((field) => describeField(field, oneofs)),
    nestedType: [...message.nestedArray.filter(isMessage).map(describeMessage), ...maps.map(describeEntry)],
    enumType: message.nestedArray.filter(isEnum).map(describeEnum),
    oneofDecl: oneofs.map(({ name }) => ({ name })),
    reservedRange: ranges.map(([start, end]) => ({ start, end: end + 1 })),
    reservedName: names,
    ...optionsOf(message, descriptors.MessageOptions),
  };
}

const isSynthetic = ({ fieldsArray }: protobuf.OneOf): boolean => fieldsArray.some(isOptional);
const isOptional = ({ options }: protobuf.FieldBase): boolean => options?.proto3_optional === true;

function describeField(field: protobuf.FieldBase, oneofs: readonly protobuf.OneOf[]): object {
  const declaredJsonName = field.options?.json_name as string | undefined;
  return {
    name: field.name,
    number: field.id,
    label: field.repeated || field.map ? LABELS.repeated : LABELS.optional,
    ...(field.map
      ? { type: TYPES.message, typeName: `${field.parent?.fullName}.${entryName(field)}` }
      : typeOf(field)),
    jsonName: declaredJsonName ?? camelCase(field.name),
    ...(field.partOf && { oneofIndex: oneofs.indexOf(field.partOf) }),
    ...(isOptional(field) && { proto3Optional: true }),
    ...optionsOf(field, descriptors.FieldOptions),
  };
}

/** On the wire, a map is a list of messages with a key and a value. */
function describeEntry(field: protobuf.MapField): object {
  const part = { label: LABELS.optional };
  return {
    name: entryName(field),
    field: [
      { ...part, name: 'key', jsonName: 'key', number: 1, type: TYPES[field.keyType as keyof typeof TYPES] },
      { ...part, name: 'value', jsonName: 'value', number: 2, ...typeOf(field) },
    ],
    options: { mapEntry: true },
  };
}

function entryName({ name }: protobuf.FieldBase): string {
  const camel = camelCase(name);
  return `${camel.charAt(0).toUpperCase()}${camel.slice(1)}Entry`;
}

/** Follows protoc: removes each `_` and capitalizes the next character. */
function camelCase(name: string): string {
  return name.replace(/_+(.?)/g, (_, next: string) => next.toUpperCase());
}

function describeEnum(type: protobuf.Enum): object {
  const { ranges, names } = reserved(type.reserved);
  return {
    name: type.name,
    value: Object.entries(type.values).map(([name, number]) => ({
      name,
      number,
      ...optionsOf({ options: type.valuesOptions?.[name] }, descriptors.EnumValueOptions),
    })),
    // The reserved ranges of an enum include their end, unlike those of a message.
    reservedRange: ranges.map(([start, end]) => ({ start, end })),
    reservedName: names,
    ...optionsOf(type, descriptors.EnumOptions),
  };
}

function describeService(service: protobuf.Service): object {
  return {
    name: service.name,
    method: service.methodsArray.map((method) => ({
      name: method.name,
      inputType: method.resolvedRequestType?.fullName,
      outputType: method.resolvedResponseType?.fullName,
      clientStreaming: method.requestStream === true,
      serverStreaming: method.responseStream === true,
      ...optionsOf(method, descriptors.MethodOptions),
    })),
    ...optionsOf(service, descriptors.ServiceOptions),
  };
}

const LABELS = { optional: 1, repeated: 3 };

/** The numbers of FieldDescriptorProto.Type. */
const TYPES = {
  double: 1,
  float: 2,
  int64: 3,
  uint64: 4,
  int32: 5,
  fixed64: 6,
  fixed32: 7,
  bool: 8,
  string: 9,
  message: 11,
  bytes: 12,
  uint32: 13,
  enum: 14,
  sfixed32: 15,
  sfixed64: 16,
  sint32: 17,
  sint64: 18,
};

function typeOf({ type, resolvedType }: protobuf.FieldBase): { type: number; typeName?: string } {
  if (resolvedType === null) return { type: TYPES[type as keyof typeof TYPES] };
  return { type: isEnum(resolvedType) ? TYPES.enum : TYPES.message, typeName: resolvedType.fullName };
}

function reserved(all: readonly (number[] | string)[] | undefined) {
  return {
    ranges: (all ?? []).filter((each) => typeof each !== 'string') as [number, number][],
    names: (all ?? []).filter((each) => typeof each === 'string'),
  };
}

/**
 * Returns the options that the descriptor type supports, such as `deprecated`, if there are any.
 */
function optionsOf(
  { options }: Pick<protobuf.ReflectionObject, 'options'>,
  optionsType: protobuf.Type,
): { options?: object } {
  const entries = Object.entries(options ?? {}).map(([name, value]) => [camelCase(name), value] as const);
  const supported = entries.filter(([name]) => name in optionsType.fields);
  return supported.length === 0 ? {} : { options: optionsType.fromObject(Object.fromEntries(supported)) };
}
