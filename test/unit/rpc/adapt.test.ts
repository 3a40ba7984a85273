import { EventEmitter } from 'node:events';
import { status } from '@grpc/grpc-js';
import { expect, test } from 'vitest';
import { adaptUnary } from '../../../src/rpc/adapt.ts';

test('a call with a certificate that has no role is denied', async () => {
  const failures: string[] = [];
  const adapted = adaptUnary(async () => expect.unreachable(), {
    admittedCallOf: () => ({ caller: undefined, revoked: new AbortController().signal }),
    roles: ['operator'],
    stopping: new AbortController().signal,
    watchCall: () => () => undefined,
    onFailure: (_path, _caller, { message }) => failures.push(message),
  });
  const call = Object.assign(new EventEmitter(), {
    getPath: () => '/covey.v1.Cluster/Apps',
  }) as unknown as Parameters<typeof adapted>[0];
  const response = await new Promise((resolve) => adapted(call, resolve));
  const details = 'A caller without a role may not call /covey.v1.Cluster/Apps.';
  expect(response).toMatchObject({ code: status.PERMISSION_DENIED, details });
  expect(failures).toEqual([details]);
});
