import { expect, it } from 'vitest';
import { readHaproxy } from '../../../../src/render/haproxy/checks.ts';
import { renderHaproxy } from '../../../../src/render/haproxy/config.ts';
import { haproxyDefaults } from '../../../../src/render/haproxy/settings.ts';
import { app, members, ssh } from './apps.ts';

const backends = [
  { name: 'in', use_backend_option: 'if { src 192.0.2.1 }', port: 80, peer_port: 81, ct: 'c' },
];
const calledIn = readHaproxy({ 'http-in': { backends }, 'https-in': { backends } });
const nodeTls = {
  digest: 'd',
  self: { name: 'node1', address: '10.0.0.1' },
  nodes: members,
  isRequired: true,
};

it('no two sections have the same name, which HAProxy 3.3 would reject', () => {
  const balance = { nodes: ['node1', 'node2'], hosts: ['b.test'], tlsHosts: ['b.test'], checks: 1 };
  const text = renderHaproxy({
    node: 'node1',
    members,
    apps: [
      app({ name: 'held', haproxy: ssh, waits: 'open', ports: 'open' }),
      app({ name: 'moved', passesTo: '10.0.0.2' }),
      app({ name: 'balanced', domains: ['b.test'], balance }),
      app({ name: 'shared', sharedHosts: [{ host: 's.test', rank: 0, isTls: true }] }),
      app({ name: 'rules', haproxy: calledIn }),
    ],
    swarm: [{ key: 's', domains: ['swarm.test'], haproxy: calledIn }],
    settings: { ...haproxyDefaults, nodeTls },
  });
  const names = [...text.matchAll(/^(?:frontend|backend) (.+)$/gm)].map(([, name = '']) => name);
  const kinds = new Set(names.map((name) => name.replace(/-.*/, '')));
  expect([...kinds]).toEqual(
    expect.arrayContaining(['wait', 'hold', 'pass', 'exit', 'tunnel', 'node', 'relay', 'app', 'swarm']),
  );
  expect(names.filter((name, index) => names.indexOf(name) !== index)).toEqual([]);
});
