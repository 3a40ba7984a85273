import { fileURLToPath } from 'node:url';
import type { MethodDefinition } from '@grpc/grpc-js';
import type { PackageDefinition } from '@grpc/proto-loader';
import protobuf from 'protobufjs';
import type { ClusterDefinition } from '../generated/covey/v1/Cluster.ts';
import type { PeerDefinition } from '../generated/covey/v1/Peer.ts';
import { countTransferredBytes } from '../lib/transfer-gc.ts';
import { encodeFileDescriptors } from './descriptors.ts';

const FILES = ['covey/v1/cluster.proto', 'covey/v1/peer.proto', 'grpc/health/v1/health.proto'];
const PROTO_DIRECTORY = fileURLToPath(new URL('../../proto/', import.meta.url));

/** Must match the flags of `npm run generate`, which determine the generated types. */
const CONVERSION: protobuf.IConversionOptions = {
  longs: Number,
  enums: String,
  defaults: true,
  oneofs: true,
};

function loadProtoFiles(options: { keepCase: boolean }): protobuf.Root {
  const root = new protobuf.Root();
  root.resolvePath = (_, name) => PROTO_DIRECTORY + name;
  root.loadSync(FILES, options).resolveAll();
  return root;
}

const loaded = loadProtoFiles({ keepCase: false });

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

function codecOf(type: protobuf.Type) {
  return {
    serialize: (message: object) => {
      const writer = type.encode(type.fromObject(message));
      countForGc(writer.len);
      return writer.finish() as Buffer;
    },
    deserialize: (bytes: Buffer) => {
      countForGc(bytes.length);
      return type.toObject(type.decode(lenientReader(bytes)), CONVERSION);
    },
  };
}

/**
 * Returns a service's methods in the form that gRPC expects. proto-loader would also build a
 * descriptor of every message, which doubles the load time that each CLI command pays.
 */
function serviceDefinition<Definition>(name: string): Definition {
  const service = loaded.lookupService(name);
  const methods = service.methodsArray.map((method): [string, MethodDefinition<object, object>] => {
    const request = codecOf(service.lookupType(method.requestType));
    const response = codecOf(service.lookupType(method.responseType));
    return [
      method.name,
      {
        path: `/${name}/${method.name}`,
        requestStream: Boolean(method.requestStream),
        responseStream: Boolean(method.responseStream),
        requestSerialize: request.serialize,
        requestDeserialize: request.deserialize,
        responseSerialize: response.serialize,
        responseDeserialize: response.deserialize,
      },
    ];
  });
  return Object.fromEntries(methods) as Definition;
}

/**
 * Returns the definitions for gRPC reflection. The files are loaded again, because descriptors
 * need the original field names.
 */
export function reflectionDefinition(): PackageDefinition {
  const fileDescriptorProtos = encodeFileDescriptors(loadProtoFiles({ keepCase: true }), PROTO_DIRECTORY);
  // The reflection service uses only the file descriptors of a definition.
  return { covey: { format: 'Protocol Buffer 3 EnumDescriptorProto', type: {}, fileDescriptorProtos } };
}

export const clusterMethods = serviceDefinition<ClusterDefinition>('covey.v1.Cluster');
export const peerMethods = serviceDefinition<PeerDefinition>('covey.v1.Peer');
export const healthMethods = serviceDefinition<HealthDefinition>('grpc.health.v1.Health');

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
