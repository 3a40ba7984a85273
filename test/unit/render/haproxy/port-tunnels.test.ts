import { expect, it } from 'vitest';
import { renderHaproxy, renderHaproxyApp } from '../../../../src/render/haproxy/config.ts';
import type { HaproxyBackend } from '../../../../src/render/haproxy/sections.ts';
import { haproxyDefaults } from '../../../../src/render/haproxy/settings.ts';
import { app, members, sections } from './apps.ts';

const self = { name: 'node2', address: '10.0.0.2' };
const nodeTls = { digest: 'd', self, nodes: [{ name: 'node1', address: '10.0.0.1' }], isRequired: true };
const settings = { ...haproxyDefaults, nodeTls };

const withPort = (name: string, backend: Partial<HaproxyBackend> = {}) =>
  app({
    name,
    haproxy: {
      [name]: {
        frontend: { mode: 'tcp', bind: ['*:2222'] },
        backends: [{ name, ct: 'c', port: 22, peer_port: 2222, ...backend }],
      },
    },
  });

it.each([
  [{}, 'port-2222'],
  [{ server_option: 'maxconn 5 cookie a' }, 'port-2222'],
  [
    { server_option: 'check port 8008 check-ssl verify none inter 1s fastinter 300ms fall 2 rise 1' },
    'port-2222',
  ],
  [{ options: ['default-server send-proxy-v2'] }, 'port-2222-send-proxy-v2'],
  [{ peer_port: 1443, server_option: 'send-proxy' }, 'https'],
])('a backend with %j is encrypted through the channel %s', (backend, channel) => {
  const text = sections(renderHaproxyApp(withPort('a', backend), 'node2', settings));
  expect(/ 10\.0\.0\.1:1443 .* alpn covey-(\S+)/.exec(text)?.[1]).toBe(channel);
});

it.each([
  { server_option: 'ssl verify none' },
  { options: ['default-server ssl verify none'] },
  { server_option: 'check id 7' },
  { server_option: 'backup # comment' },
])('a backend with %j stays unchanged', (backend) => {
  const own = withPort('a', backend);
  expect(renderHaproxyApp(own, 'node2', settings)).toEqual(renderHaproxyApp(own, 'node2'));
});

it('apps with the same `peer_port` share one backend for decrypted connections', () => {
  const text = renderHaproxy({ node: 'node2', members, apps: [withPort('a'), withPort('b')], settings });
  expect(text.match(/^backend decrypted-.*/gm)).toEqual(['backend decrypted-port-2222']);
});

it.each([{ maintenance: true }, { ports: 'closed' as const }])(
  'a multi-node service with %j tracks no missing server',
  (state) => {
    const own = {
      ...withPort('a', { server_option: 'check' }),
      spread: { containers: ['c'], nodes: members },
    };
    const render = (changes: object) =>
      renderHaproxy({ node: 'node2', members, apps: [{ ...own, ...changes }], settings });
    expect(render({})).toContain(' track backend-a/node1');
    expect(render(state)).not.toContain(' track ');
  },
);
