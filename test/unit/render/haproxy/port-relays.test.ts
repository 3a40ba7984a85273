import { expect, it } from 'vitest';
import { renderHaproxyApp } from '../../../../src/render/haproxy/config.ts';
import type { HaproxyBackend } from '../../../../src/render/haproxy/sections.ts';
import { type HaproxySettings, haproxyDefaults } from '../../../../src/render/haproxy/settings.ts';
import { app, sections } from './apps.ts';

const RELAY = 'server node1 unix@/run/covey/relay-port-5432.sock';

/** Returns the first server line that node2 has for a protected port of node1. */
function serverLineOf(fields: Partial<HaproxyBackend>, settings: Partial<HaproxySettings> = {}) {
  const backends = [{ name: 'db', ct: 'db-1', port: 5432, peer_port: 5432, ...fields }];
  const haproxy = { db: { frontend: { mode: 'tcp', bind: ['*:5432'] }, backends } } as const;
  const protectedApp = app({ haproxy, portRules: [{ port: 5432, from: ['192.0.2.7'] }] });
  return /server node1 .*/.exec(
    sections(renderHaproxyApp(protectedApp, 'node2', { ...haproxyDefaults, ...settings })),
  )?.[0];
}

it.each<[string, Partial<HaproxyBackend>, string]>([
  ['its own TLS', { server_option: 'ssl verify none' }, 'ssl verify none'],
  ['a TCP check', { server_option: 'check' }, 'check addr 10.0.0.1 port 1443 weight 0'],
  ['a protocol check', { server_option: 'check', options: ['option pgsql-check user a'] }, 'check weight 0'],
  ['a check of another port', { server_option: 'check port 8008' }, 'check port 8008 addr 10.0.0.1 weight 0'],
  [
    'a check that connects to another port',
    { server_option: 'check', options: ['option httpchk', 'http-check connect port 8008'] },
    'check addr 10.0.0.1 port 5432 weight 0',
  ],
  [
    'a check of another host',
    { server_option: 'check addr 10.0.0.9' },
    'check addr 10.0.0.9 port 5432 weight 0',
  ],
  [
    'an agent',
    { server_option: 'agent-check agent-port 9000' },
    'agent-check agent-port 9000 agent-addr 10.0.0.1',
  ],
])('the protected port of a backend with %s is reached through the relay', (_, fields, options) => {
  expect(serverLineOf(fields)).toBe(`${RELAY} ${options}`);
});

it('without TLS, a protected port is reached through its channel, unless the master runs 0.5.0', () => {
  expect(serverLineOf({})).toBe(
    'server node1 10.0.0.1:1443 send-proxy-v2 set-proxy-v2-tlv-fmt(230) port-5432',
  );
  expect(serverLineOf({}, { olderNodes: ['node1'] })).toBe('server node1 10.0.0.1:5432');
});
