import { fileURLToPath } from 'node:url';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';
import { expect, it } from 'vitest';
import { clusterMethods, healthMethods, peerMethods } from '../../../src/rpc/proto.ts';

// The types in src/generated describe what proto-loader returns with these options.
const reference = loadSync(['covey/v1/cluster.proto', 'covey/v1/peer.proto', 'grpc/health/v1/health.proto'], {
  includeDirs: [fileURLToPath(new URL('../../../proto/', import.meta.url))],
  longs: Number,
  enums: String,
  defaults: true,
  oneofs: true,
});

const describeMethods = (methods: object) =>
  Object.entries(methods as ServiceDefinition).map(([name, method]) => ({
    name,
    path: method.path,
    streams: [method.requestStream, method.responseStream],
    emptyRequest: method.requestDeserialize(method.requestSerialize({})),
    emptyResponse: method.responseDeserialize(method.responseSerialize({})),
  }));

it.each([
  ['covey.v1.Cluster', clusterMethods],
  ['covey.v1.Peer', peerMethods],
  ['grpc.health.v1.Health', healthMethods],
])('defines the methods and defaults of %s as proto-loader does', (name, methods) => {
  const expected = describeMethods(reference[name] ?? {});
  expect(expected).not.toHaveLength(0);
  expect(describeMethods(methods)).toEqual(expected);
});

it('names the field that is set in a oneof, as proto-loader does', () => {
  const { Exec } = reference['covey.v1.Cluster'] as ServiceDefinition;
  const bytes = clusterMethods.Exec.requestSerialize({ start: {} });
  const request = clusterMethods.Exec.requestDeserialize(bytes);
  expect(request.input).toBe('start');
  expect(request).toEqual(Exec?.requestDeserialize(bytes));
});

it('decodes a message with text that was cut in the middle of a character', () => {
  const bytes = healthMethods.Check.requestSerialize({ service: 'ok 😀'.slice(0, -1) });
  const { Check } = healthMethods as unknown as ServiceDefinition;
  expect(Check?.requestDeserialize(bytes).service).toMatch(/^ok \ufffd+$/);
});
