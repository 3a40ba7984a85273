import { fileURLToPath } from 'node:url';
import { loadPackageDefinition } from '@grpc/grpc-js';
import { loadSync, type PackageDefinition } from '@grpc/proto-loader';
import protobuf from 'protobufjs';
import type { ProtoGrpcType as ClusterTypes } from '../generated/cluster.ts';
import type { ClusterDefinition } from '../generated/covey/v1/Cluster.ts';
import type { PeerDefinition } from '../generated/covey/v1/Peer.ts';
import type { ProtoGrpcType as PeerTypes } from '../generated/peer.ts';
import { encodeFileDescriptors } from './descriptors.ts';

const FILES = ['covey/v1/cluster.proto', 'covey/v1/peer.proto', 'grpc/health/v1/health.proto'];
const PROTO_DIRECTORY = fileURLToPath(new URL('../../proto/', import.meta.url));

const loaded = loadPackageDefinition(
  loadSync(FILES, {
    includeDirs: [PROTO_DIRECTORY],
    longs: Number,
    enums: String,
    defaults: true,
    oneofs: true,
    keepCase: false,
  }),
) as unknown as ClusterTypes & PeerTypes & HealthTypes;

/**
 * Returns the definitions for gRPC reflection. The files are loaded again, because proto-loader
 * does not preserve the original field names.
 */
export function reflectionDefinition(): PackageDefinition {
  const root = new protobuf.Root();
  root.resolvePath = (_, name) => PROTO_DIRECTORY + name;
  const fileDescriptorProtos = encodeFileDescriptors(
    root.loadSync(FILES, { keepCase: true }),
    PROTO_DIRECTORY,
  );
  // The reflection service uses only the file descriptors of a definition.
  return { covey: { format: 'Protocol Buffer 3 EnumDescriptorProto', type: {}, fileDescriptorProtos } };
}

export const clusterMethods: ClusterDefinition = loaded.covey.v1.Cluster.service;
export const peerMethods: PeerDefinition = loaded.covey.v1.Peer.service;
export const healthMethods: HealthDefinition = loaded.grpc.health.v1.Health.service;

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

interface HealthTypes {
  grpc: { health: { v1: { Health: { service: HealthDefinition } } } };
}
