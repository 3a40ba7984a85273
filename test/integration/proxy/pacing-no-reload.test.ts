import { describe, expect, it } from 'vitest';
import { host } from '../../support/records.ts';
import { openAll, processes } from './pacing-connections.ts';
import { domainsMap, noPacing, PORT, setUp, signal } from './pacing-node.ts';

describe('HAProxy does not reload and no connection is closed', () => {
  const start = async () => {
    const fixture = await setUp({ pace: { haproxy: noPacing(), caddy: noPacing() } });
    fixture.put('mine');
    fixture.put('other', { haproxy: fixture.port(PORT) });
    await fixture.follow();
    const connections = await openAll(fixture.node);
    const before = { pid: await fixture.node.info('Pid'), ...(await processes(fixture.node)) };
    return {
      ...fixture,
      untouched: async () => {
        await connections.echo();
        await connections.reuseKeepAlive();
        expect({ pid: await fixture.node.info('Pid'), ...(await processes(fixture.node)) }).toEqual(before);
      },
      finish: () => connections.finish(fixture.http.finish),
    };
  };

  it('when an app moves to another node and back', async () => {
    const { node, put, follow, untouched, finish } = await start();
    put('mine', { master: 'n2', ip: '192.0.2.8' });
    await follow();
    expect(await node.runtime(`show map ${domainsMap}`, signal)).toContain(`${host('mine')} node-n2`);
    await untouched();
    put('mine');
    await follow();
    expect((await node.visit(host('mine'))).body).toBe('at once');
    await untouched();
    await finish();
  });

  it('when an app gets a new domain', async () => {
    const { node, put, site, follow, untouched, finish } = await start();
    expect((await node.visit(host('new'))).status).toBe(503);
    put('mine', { domains: [host('mine'), host('new')], caddyfile: site('mine', host('new')) });
    await follow();
    expect((await node.visit(host('new'))).body).toBe('at once');
    await untouched();
    await finish();
  });

  it('when an app without ports enters and leaves maintenance mode', async () => {
    const { node, maintenance, follow, untouched, finish } = await start();
    maintenance.add('mine');
    await follow();
    expect((await node.visit(host('mine'))).status).toBe(503);
    expect((await node.visit(host('other'))).body).toBe('at once');
    await untouched();
    maintenance.delete('mine');
    await follow();
    expect((await node.visit(host('mine'))).body).toBe('at once');
    await untouched();
    await finish();
  });
});
