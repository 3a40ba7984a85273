import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { createClaims } from '../../../src/consul/claims.ts';
import { createConsulClient } from '../../../src/consul/client.ts';
import { createConsulEvents } from '../../../src/consul/events.ts';
import { createKv } from '../../../src/consul/kv.ts';
import { createLocks } from '../../../src/consul/lock.ts';
import { createConsulMembers } from '../../../src/consul/members.ts';
import { ensurePrefixToken } from '../../../src/consul/prefix-tokens.ts';
import { startConsul, type TestConsul, until } from '../../support/consul.ts';

/** Consul frees a lock this long after its last renewal. The holder must give it up earlier. */
const SESSION_EXPIRY_MS = 30_000;

/** Returns undefined during an election. */
const leaderOf = async ({ client }: TestConsul) => {
  const request = client.call((o) => client.raw.status.leader(o as never));
  const response = await request.catch(() => undefined); // A server without a leader may respond with an error.
  return response?.body || undefined;
};

describe('a cluster of three servers', () => {
  let servers: TestConsul[] = [];
  beforeAll(async () => {
    const first = await startConsul({ node: 'node1', expect: 3 });
    servers = [first];
    for (const node of ['node2', 'node3'])
      servers.push(await startConsul({ node, expect: 3, join: first.lan }));
    await until(async () => (await Promise.all(servers.map(leaderOf))).every(Boolean), 30_000);
  }, 120_000);
  afterAll(() => Promise.all(servers.map((server) => server.stop())));

  it('retains locks, watches and claims if the leader dies, and rejects writes but lists members without a quorum', async () => {
    const leader = await leaderOf(servers[0] as TestConsul);
    const dying = servers.find((server) => server.server === leader) as TestConsul;
    const [near, far] = servers.filter((server) => server !== dying) as [TestConsul, TestConsul];
    const kv = createKv(near.client);
    const stop = new AbortController();
    const lock = await createLocks(near.client).acquire(
      'lock/app/foo',
      { node: near.node, operation: 'deploy', requestId: 'r', since: '2026-01-02T03:04:05Z' },
      { wait: false, signal: stop.signal },
    );
    const claims = createClaims(near.client, near.node);
    expect(await claims.claim('event')).toMatchObject({ state: 'mine' });
    const seen: string[] = [];
    const watching = (async () => {
      for await (const { entries } of kv.watch('app/', stop.signal))
        seen.push(entries.map((one) => one.value).join());
    })();
    await until(() => seen.length === 1);

    await dying.kill();
    await until(async () => ((await leaderOf(near)) ?? leader) !== leader, 30_000);
    await until(async () => {
      const written = await createKv(far.client)
        .cas('app/foo', 'after', 0)
        .catch(() => undefined); // The remaining servers have no leader yet.
      return (
        written !== undefined ||
        (await createKv(far.client)
          .get('app/foo')
          .catch(() => undefined)) !== undefined // There may still be no leader.
      );
    }, 30_000);
    await until(() => seen.length === 2, 5000);
    expect(seen).toEqual(['', 'after']);
    expect(lock.signal.aborted).toBe(false);
    expect(await kv.transaction([lock.guard])).toMatchObject({ ok: true });
    await claims.finish('event', 'done');
    expect(await createClaims(far.client, far.node).claim('event')).toEqual({ state: 'done' });

    await far.kill();
    const quorumLostAt = performance.now();
    await until(async () => !(await leaderOf(near)), 30_000);
    await expect(kv.put('app/foo', 'x')).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('has no leader'),
    });
    expect((await createConsulMembers(near.client).list()).map((member) => member.name)).toEqual([
      'node1',
      'node2',
      'node3',
    ]);
    await until(() => lock.signal.aborted, SESSION_EXPIRY_MS - (performance.now() - quorumLostAt));
    stop.abort();
    await watching;
  }, 120_000);
});

describe('access control', () => {
  let consul: TestConsul;
  beforeAll(async () => {
    consul = await startConsul({ acl: true });
  }, 120_000);
  afterAll(() => consul?.stop());

  it('allows only what a token permits, denies other callers, and never puts the token in an error', async () => {
    // A new cluster starts in Consul's legacy ACL mode, and leaves it a few moments later.
    let token = '';
    await until(async () => {
      // Retry until the legacy mode has ended.
      const response = await consul.client.putJson('/acl/bootstrap', {}).catch(() => undefined);
      token = z.object({ SecretID: z.string() }).safeParse(response?.body).data?.SecretID ?? '';
      return token !== '';
    });
    const client = createConsulClient({ host: consul.host, port: consul.port, token });
    const kv = createKv(client);
    await kv.put('app/foo', '1');
    expect((await kv.get('app/foo'))?.value).toBe('1');
    await kv.put('app/v1+2', '1');
    await createConsulEvents(client).fire('deploy', '{}');
    expect(await createConsulMembers(client).list()).toHaveLength(1);

    const { signal } = new AbortController();
    const prefixToken = await ensurePrefixToken(client, 'postgres', signal);
    expect(prefixToken).toMatch(/^[0-9a-f-]{36}$/);
    expect(await ensurePrefixToken(client, 'postgres', signal)).toBe(prefixToken);
    const program = createConsulClient({ host: consul.host, port: consul.port, token: prefixToken });
    const programKv = createKv(program);
    await programKv.put('service/postgres/leader', 'node1');
    for (const key of ['service/postgres2/leader', 'app/foo'])
      await expect(programKv.put(key, '2')).rejects.toMatchObject({ code: 'denied' });
    await expect(ensurePrefixToken(program, 'mine', signal)).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringContaining('Cannot create a Consul token'),
    });
    program.close();
    client.close();

    await expect(createKv(consul.client).put('app/foo', '2')).rejects.toMatchObject({ code: 'denied' });
    await expect(createKv(consul.client).get('app/v1+2')).rejects.toMatchObject({
      code: 'denied',
      message: `Consul at 127.0.0.1:${consul.port} denied read access to app/v1+2.`,
    });
    const wrong = createConsulClient({ host: consul.host, port: consul.port, token: 'a-wrong-one' });
    const error: unknown = await createKv(wrong)
      .put('app/foo', '2')
      .catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'denied' });
    expect(String(error)).not.toContain('a-wrong-one');
    wrong.close();
  }, 30_000);
});
