import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createConsulClient } from '../../../src/consul/client.ts';
import { openDoors } from '../../../src/consul/strangers.ts';
import { freePort } from '../../support/free-port.ts';

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'covey-token-'));
});
afterEach(() => rm(folder, { recursive: true }));

it('a token that cannot be read is an error, and nobody is asked without it', async () => {
  const ask = async (tokenFile: string) => {
    const client = createConsulClient({ host: '127.0.0.1', port: 1, tokenFile });
    let isAsked = false;
    const run = async () => {
      isAsked = true;
      return [{ headers: {} }, undefined];
    };
    const failure = await client.call(run).catch((thrown: unknown) => thrown);
    client.close();
    return { isAsked, failure };
  };
  const file = join(folder, 'token');
  expect(await ask(file)).toMatchObject({ isAsked: true });
  await writeFile(file, '\n');
  expect(await ask(file)).toMatchObject({
    isAsked: false,
    failure: { code: 'failed', message: `The Consul token file ${file} is empty.` },
  });
  expect(await ask(folder)).toMatchObject({
    isAsked: false,
    failure: {
      code: 'failed',
      message: expect.stringContaining(`Cannot read the Consul token file ${folder}: `),
    },
  });
});

it('a server that is not to be reached lets in nobody', async () => {
  const Member = { Addr: '127.0.0.1', Tags: { role: 'consul', port: String(await freePort()) } };
  const agent = createServer((_, response) => {
    response.setHeader('content-type', 'application/json').end(JSON.stringify({ Member }));
  }).listen(0, '127.0.0.1');
  await once(agent, 'listening');
  const at = { host: '127.0.0.1', port: (agent.address() as AddressInfo).port };
  const client = createConsulClient(at);
  try {
    expect(await openDoors(client, at, AbortSignal.timeout(5_000))).toEqual({ server: false, api: true });
  } finally {
    client.close();
    agent.close();
  }
});
