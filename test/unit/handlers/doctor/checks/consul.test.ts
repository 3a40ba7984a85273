import { describe, expect, it } from 'vitest';
import {
  checkConsulAccess,
  checkConsulIdentity,
  checkConsulLeader,
  checkConsulMembers,
  checkConsulServers,
} from '../../../../../src/handlers/doctor/checks/consul.ts';

describe('the Consul checks', () => {
  it('report an error if there is no leader', () => {
    expect(checkConsulLeader('10.0.0.1:8300')).toMatchObject({ state: 'ok', subject: '10.0.0.1' });
    expect(checkConsulLeader(undefined)).toMatchObject({
      state: 'error',
      hint: expect.stringContaining('majority'),
    });
  });

  it.each([
    [{ node: 'n1', address: '10.0.0.1' }, 'ok', 'this node is n1 (10.0.0.1)'],
    [{ node: 'n1', address: undefined }, 'ok', 'this node is n1 (10.0.0.1)'],
    [{ node: 'n2', address: '10.0.0.1' }, 'error', 'this node is named n1 in Consul, but n2 in the settings'],
    [
      { node: 'n1', address: '10.0.0.9' },
      'error',
      'Consul advertises 10.0.0.1, but the address in the settings is 10.0.0.9',
    ],
  ] as const)("rate the agent's identity with the settings %j as %s", (settings, state, found) => {
    expect(checkConsulIdentity(settings, { name: 'n1', address: '10.0.0.1' })).toMatchObject({
      state,
      found,
    });
  });

  it('name failed members and ignore those that left', () => {
    const members = [
      { name: 'n1', state: 'alive' },
      { name: 'n2', state: 'left' },
    ] as const;
    expect(checkConsulMembers(members)).toMatchObject({ state: 'ok', found: 'alive: n1' });
    expect(checkConsulMembers([...members, { name: 'n3', state: 'failed' }])).toMatchObject({
      state: 'error',
      found: 'not alive: n3',
      hint: expect.stringContaining('covey node remove n3'),
    });
  });

  it.each([
    [{ server: false, api: false }, false, 'ok', 'only nodes'],
    [{ server: undefined, api: false }, false, 'ok', 'only nodes'],
    [{ server: true, api: true }, false, 'warning', 'port 8300 of this node and every local user can'],
    [{ server: false, api: true }, false, 'warning', 'every local user can'],
    // `insecure` is for a developer's machine.
    [{ server: true, api: true }, true, 'ok', '`insecure` is set'],
  ])('rate the open access %j with insecure=%s as %s', (doors, insecure, state, found) => {
    expect(checkConsulAccess(doors, insecure)).toMatchObject({
      state,
      found: expect.stringContaining(found),
    });
  });

  it('accept one server if it is the only node', () => {
    expect(checkConsulServers([{ state: 'alive', server: true }])).toMatchObject({ state: 'ok' });
  });

  it('warn of more than five servers', () => {
    const members = Array.from({ length: 6 }, () => ({ state: 'alive', server: true }) as const);
    expect(checkConsulServers(members)).toMatchObject({
      state: 'warning',
      hint: expect.stringContaining('docs/reference/nodes.md'),
    });
  });

  it.each([
    [0, 'error', 'no member'],
    [1, 'warning', '1 Consul server:'],
    [2, 'warning', '2 Consul servers:'],
    [3, 'ok', '3 servers, of which 1 can fail'],
    [4, 'ok', '4 servers, of which 1 can fail'],
    [5, 'ok', '5 servers, of which 2 can fail'],
  ])('rate %i servers as %s', (count, state, found) => {
    const members = Array.from({ length: count }, () => ({ state: 'alive', server: true }) as const);
    const others = [{ state: 'left', server: true } as const, { state: 'alive', server: false } as const];
    expect(checkConsulServers([...members, ...others])).toMatchObject({
      state,
      found: expect.stringContaining(found),
      hint: state === 'warning' ? expect.stringContaining('docs/guides/witness.md') : expect.any(String),
    });
  });
});
