import protobuf from 'protobufjs';
import descriptors, { type IFileDescriptorProto } from 'protobufjs/ext/descriptor.js';
import { describe, expect, test } from 'vitest';
import { clusterMethods, peerMethods, type RpcMethod } from '../../../src/rpc/proto.ts';
import { descriptorProblems } from '../../support/strict-descriptors.ts';
import { alice, client, start, useCertificates } from './server-clients.ts';

useCertificates();

/** The subset of reflection.proto that these tests need. It is the same in both versions. */
const { root } = protobuf.parse(`
  syntax = "proto3";
  message Request { oneof message { string file_by_filename = 3; string file_containing_symbol = 4; string list_services = 7; } }
  message Reply { Files files = 4; Services services = 6; Failure failure = 7; }
  message Files { repeated bytes file = 1; }
  message Services { repeated Service service = 1; }
  message Service { string name = 1; }
  message Failure { int32 code = 1; string message = 2; }
`);
const [Request, Reply] = [root.lookupType('Request'), root.lookupType('Reply')];

interface ReflectionReply {
  files: { file: Uint8Array[] } | null;
  services: { service: { name: string }[] } | null;
  failure: { message: string } | null;
}

describe.each(['v1', 'v1alpha'])('reflection %s', (version) => {
  const method: RpcMethod<object, ReflectionReply> = {
    path: `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
    requestSerialize: (request) => Buffer.from(Request.encode(Request.create(request)).finish()),
    responseDeserialize: (bytes) =>
      Reply.toObject(Reply.decode(bytes), { defaults: true }) as ReflectionReply,
  };

  async function query(port: number, requests: object[]): Promise<ReflectionReply[]> {
    async function* all() {
      yield* requests;
    }
    return await Array.fromAsync(client(port, alice).exchange(method, all));
  }

  /** Returns the names of all services, and the files returned for them by file name. */
  async function discover(port: number) {
    const [listed] = await query(port, [{ listServices: '*' }]);
    const services = listed?.services?.service.map(({ name }) => name) ?? [];
    const replies = await query(
      port,
      services.map((name) => ({ fileContainingSymbol: name })),
    );
    const files = new Map<string, IFileDescriptorProto>();
    for (const bytes of replies.flatMap((reply) => reply.files?.file ?? [])) {
      const file = descriptors.FileDescriptorProto.decode(bytes) as IFileDescriptorProto;
      files.set(file.name ?? '', file);
    }
    return { services, files };
  }

  test('lists the services', async () => {
    const { port } = await start({});
    const { services } = await discover(port);
    expect(services.toSorted()).toEqual(['covey.v1.Cluster', 'covey.v1.Peer', 'grpc.health.v1.Health']);
  });

  test('returns descriptors that pass strict validation and contain every method', async () => {
    const { port } = await start({});
    const { files } = await discover(port);
    expect(descriptorProblems([...files.values()])).toEqual([]);
    const calls = [...files.values()].flatMap((file) =>
      (file.service ?? []).flatMap(({ name, method }) =>
        (method ?? []).map((each) => `/${file.package}.${name}/${each.name}`),
      ),
    );
    const served = [clusterMethods, peerMethods].flatMap((all) => Object.values(all).map(({ path }) => path));
    const health = ['Check', 'Watch', 'List'].map((name) => `/grpc.health.v1.Health/${name}`);
    expect(calls.toSorted()).toEqual([...served, ...health].toSorted());
  });

  test('returns each file by its name, together with its dependencies', async () => {
    const { port } = await start({});
    const names = ['covey/v1/cluster.proto', 'covey/v1/peer.proto', 'grpc/health/v1/health.proto'];
    const replies = await query(
      port,
      names.map((fileByFilename) => ({ fileByFilename })),
    );
    const fileSets = replies.map((reply) =>
      (reply.files?.file ?? []).map((bytes) => descriptors.FileDescriptorProto.decode(bytes)),
    ) as IFileDescriptorProto[][];
    expect(fileSets.map((files) => files.map(({ name }) => name))).toEqual([
      ['covey/v1/cluster.proto'],
      ['covey/v1/peer.proto', 'covey/v1/cluster.proto'],
      ['grpc/health/v1/health.proto'],
    ]);
    expect(fileSets.flatMap(descriptorProblems)).toEqual([]);
  });
});
