import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createConsulClient } from '../../../src/consul/client.ts';
import { probeConsulExposure } from '../../../src/consul/exposure.ts';
import { freePort } from '../../support/free-port.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-token-'));
});
afterEach(() => rm(directory, { recursive: true }));

it('an empty or unreadable token file fails the call before any request is sent', async () => {
  const callWith = async (tokenFile: string) => {
    const client = createConsulClient({ host: '127.0.0.1', port: 1, tokenFile });
    let isSent = false;
    const run = async () => {
      isSent = true;
      return [{ headers: {} }, undefined];
    };
    const failure = await client.call(run).catch((thrown: unknown) => thrown);
    client.close();
    return { isAsked: isSent, failure };
  };
  const file = join(directory, 'token');
  expect(await callWith(file)).toMatchObject({ isAsked: true });
  await writeFile(file, '\n');
  expect(await callWith(file)).toMatchObject({
    isAsked: false,
    failure: { code: 'failed', message: `The Consul token file ${file} is empty.` },
  });
  expect(await callWith(directory)).toMatchObject({
    isAsked: false,
    failure: {
      code: 'failed',
      message: expect.stringContaining(`Cannot read the Consul token file ${directory}: `),
    },
  });
});

it('an unreachable server port is reported as closed', async () => {
  const Member = { Addr: '127.0.0.1', Tags: { role: 'consul', port: String(await freePort()) } };
  const agent = createServer((_, response) => {
    response.setHeader('content-type', 'application/json').end(JSON.stringify({ Member }));
  }).listen(0, '127.0.0.1');
  await once(agent, 'listening');
  const address = { host: '127.0.0.1', port: (agent.address() as AddressInfo).port };
  const client = createConsulClient(address);
  try {
    expect(await probeConsulExposure(client, address, AbortSignal.timeout(5_000))).toEqual({
      server: false,
      api: true,
    });
  } finally {
    client.close();
    agent.close();
  }
});
