import type { MethodDefinition } from '@grpc/grpc-js';
import protobuf from 'protobufjs';
import type { ClusterDefinition } from '../generated/covey/v1/Cluster.ts';
import type { PeerDefinition } from '../generated/covey/v1/Peer.ts';
import { countTransferredBytes } from '../lib/transfer-gc.ts';
import { protoSchema } from './proto-schema.ts';

/** Must match the flags of `npm run generate`, which determine the generated types. */
const CONVERSION: protobuf.IConversionOptions = {
  longs: Number,
  enums: String,
  defaults: true,
  oneofs: true,
};

/** Messages of this size or more are treated as part of a transfer. */
const BULK_MESSAGE_BYTES = 64 * 1024;

function countForGc(messageBytes: number): void {
  if (messageBytes >= BULK_MESSAGE_BYTES) countTransferredBytes(messageBytes);
}

/**
 * Returns a reader that replaces invalid UTF-8 instead of rejecting the whole message. protobufjs
 * itself writes such bytes for text that was cut in the middle of a character.
 */
function lenientReader(bytes: Buffer): protobuf.Reader {
  const reader = protobuf.Reader.create(bytes);
  reader.stringVerify = reader.string;
  return reader;
}

/** The messages, enums and services of a proto package, by name. */
type Declarations = Record<string, protobuf.AnyNestedObject>;

const referencedNames = ({ fields = {}, nested = {} }: Partial<protobuf.IType>): string[] => [
  ...Object.values(fields).map(({ type }) => type),
  ...Object.values(nested as Record<string, Partial<protobuf.IType>>).flatMap(referencedNames),
];

/** Adds a top-level type to a package, with all types that it refers to. Scalar types have no declaration. */
function addType(target: protobuf.Namespace, declarations: Declarations, reference: string): void {
  const [name = ''] = reference.split('.');
  const declaration = declarations[name];
  if (declaration === undefined || target.get(name)) return;
  target.addJSON({ [name]: declaration });
  for (const each of referencedNames(declaration as protobuf.IType)) addType(target, declarations, each);
}

const root = new protobuf.Root();

/** The codec builds its type on first use, because a CLI command needs only a few of several hundred. */
function codecOf(packageName: string, declarations: Declarations, name: string) {
  let type: protobuf.Type | undefined;
  function buildType(): protobuf.Type {
    const target = root.define(packageName);
    addType(target, declarations, name);
    root.resolveAll();
    return target.lookupType(name);
  }
  return {
    serialize: (message: object) => {
      type ??= buildType();
      const writer = type.encode(type.fromObject(message));
      countForGc(writer.len);
      return writer.finish() as Buffer;
    },
    deserialize: (bytes: Buffer) => {
      type ??= buildType();
      countForGc(bytes.length);
      return type.toObject(type.decode(lenientReader(bytes)), CONVERSION);
    },
  };
}

/**
 * Returns a service's methods in the form that gRPC expects. proto-loader would also build a
 * descriptor of every message, which each CLI command would have to wait for.
 */
function serviceDefinition<Definition>(packageName: string, service: string): Definition {
  const declarations = packageName
    .split('.')
    .reduce<Declarations>(
      (outer, part) => (outer[part] as protobuf.INamespace).nested ?? {},
      protoSchema.nested ?? {},
    );
  const { methods } = declarations[service] as protobuf.IService;
  const definitions = Object.entries(methods).map(
    ([name, method]): [string, MethodDefinition<object, object>] => {
      const request = codecOf(packageName, declarations, method.requestType);
      const response = codecOf(packageName, declarations, method.responseType);
      return [
        name,
        {
          path: `/${packageName}.${service}/${name}`,
          requestStream: Boolean(method.requestStream),
          responseStream: Boolean(method.responseStream),
          requestSerialize: request.serialize,
          requestDeserialize: request.deserialize,
          responseSerialize: response.serialize,
          responseDeserialize: response.deserialize,
        },
      ];
    },
  );
  return Object.fromEntries(definitions) as Definition;
}

export const clusterMethods = serviceDefinition<ClusterDefinition>('covey.v1', 'Cluster');
export const peerMethods = serviceDefinition<PeerDefinition>('covey.v1', 'Peer');
export const healthMethods = serviceDefinition<HealthDefinition>('grpc.health.v1', 'Health');

/** Returns the method for a workflow's call. The workflow is responsible for the name and the type. */
export const clusterMethodNamed = <Reply>(name: string): RpcMethod<object, Reply> =>
  Reflect.get(clusterMethods, name);

/** The parts of a method that a client needs. Every generated MethodDefinition satisfies this. */
export interface RpcMethod<Req, Res> {
  path: string;
  requestSerialize(request: Req): Buffer;
  responseDeserialize(bytes: Buffer): Res;
}

interface HealthDefinition {
  Check: RpcMethod<{ service: string }, { status: string }>;
}
