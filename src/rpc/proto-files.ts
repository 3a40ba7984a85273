import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';

const FILES = ['covey/v1/cluster.proto', 'covey/v1/peer.proto', 'grpc/health/v1/health.proto'];

export const PROTO_DIRECTORY = fileURLToPath(new URL('../../proto/', import.meta.url));

export function loadProtoFiles(options: { keepCase: boolean }): protobuf.Root {
  const root = new protobuf.Root();
  root.resolvePath = (_, name) => PROTO_DIRECTORY + name;
  return root.loadSync(FILES, options);
}
