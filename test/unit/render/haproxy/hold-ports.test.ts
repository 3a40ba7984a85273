import { describe, expect, it } from 'vitest';
import { readHaproxy } from '../../../../src/render/haproxy/checks.ts';
import { renderHaproxyApp } from '../../../../src/render/haproxy/config.ts';
import type { HoldGateState } from '../../../../src/render/haproxy/hold.ts';
import { haproxyDefaults } from '../../../../src/render/haproxy/settings.ts';

const settings = { ...haproxyDefaults, hold: { seconds: 7, queue: 20 } };
const backend = { name: 'git', port: 22, peer_port: 2223, ct: 'a-git-1', server_option: 'send-proxy check' };
const ports = (mode: 'tcp' | 'http', more: object = {}) =>
  readHaproxy({
    'http-in': { backends: [{ ...backend, name: 'x', use_backend_option: 'if { path /x }' }] },
    git: { frontend: { mode, bind: ['*:2222'] }, backends: [{ ...backend, ...more }] },
  });
const app = { name: 'a', master: 'n1', ip: '192.0.2.1', domains: [], maintenance: false };
const text = (node: string, waits?: HoldGateState, haproxy = ports('tcp')) =>
  renderHaproxyApp({ ...app, haproxy, ...(waits && { ports: waits }) }, node, settings)
    .sections.map((each) => each.text)
    .join('');
/** The sections before the held backend, which a hold does not change. */
const unchanged = text('n1').split(/^(?=backend backend-git)/m)[0] ?? '';

describe("connections to an app's own ports during a cutover", () => {
  it('are held on an unused loopback address, within the configured time and queue limits', () => {
    expect(text('n1', 'closed')).toBe(`${unchanged}backend backend-git
    mode tcp
    tcp-request content reject if { be_conn gt 20 }
    server n1 127.102.229.12:7756 send-proxy-v2
    timeout connect 200ms
    retries 35
`);
  });

  it('continue through an exit backend, which alone has the server options', () => {
    expect(text('n1', 'open')).toBe(`${unchanged}backend backend-git
    mode tcp
    tcp-request inspect-delay 1s
    tcp-request content unset-var(txn.none) if { nbsrv gt 0 } || WAIT_END
    server n1 a-git-1:22 send-proxy check
frontend exit-66e50b173842-port-in
    mode tcp
    maxconn 1000000
    bind 127.102.229.12:7756 accept-proxy
    tcp-request inspect-delay 1s
    tcp-request content accept if { nbsrv(exit-66e50b173842-port) gt 0 } || WAIT_END
    default_backend exit-66e50b173842-port
backend exit-66e50b173842-port
    mode tcp
    server n1 a-git-1:22 send-proxy check
`);
  });

  it("are held identically on both nodes of a move, and continue to the app's master", () => {
    const closed = (node: string) => text(node, 'closed').split(/^(?=backend backend-git)/m)[1];
    expect(closed('n2')).toBe(closed('n1'));
    expect(text('n2', 'open')).toMatch(
      /backend exit-\S+\n {4}mode tcp\n {4}server n1 192\.0\.2\.1:2223 send-proxy check\n$/,
    );
  });

  it("pass the backend's rules once, and only server-related lines are copied to the exit", () => {
    const options = ['http-request set-header X 1', 'default-server ssl', 'timeout server 5h', 'retries 1'];
    const haproxy = ports('http', { options });
    const [, waiting = ''] = text('n1', 'closed', haproxy).split(/^(?=backend backend-git)/m);
    const [, exit = ''] = text('n1', 'open', haproxy).split(/^(?=backend exit-)/m);
    expect(waiting.split('\n    ').slice(1)).toEqual([
      'mode http',
      'http-request deny deny_status 503 if { be_conn gt 20 }',
      expect.stringMatching(/^server n1 \S+ send-proxy-v2$/),
      'option abortonclose',
      ...options,
      'timeout connect 200ms',
      'retries 35\n',
    ]);
    expect(exit.split('\n    ').slice(1)).toEqual([
      'mode http',
      'option abortonclose',
      'default-server ssl',
      'timeout server 5h',
      'server n1 a-git-1:22 send-proxy check\n',
    ]);
  });

  it('use a distinct exit address for each backend, which is the same when closed and open', () => {
    const two = readHaproxy({
      git: {
        frontend: { mode: 'tcp', bind: ['*:2222'] },
        backends: [backend, { ...backend, name: 'other' }],
      },
      again: { frontend: { mode: 'tcp', bind: ['*:3333'] }, backends: [backend] },
    });
    const exitAddresses = (waits: HoldGateState) =>
      [...text('n1', waits, two).matchAll(/127\.\S+:7756/g)].map(([address]) => address);
    expect(new Set(exitAddresses('closed')).size).toBe(2);
    expect(exitAddresses('open').sort()).toEqual(exitAddresses('closed').sort());
  });

  it('are not held in maintenance mode or in the backends of built-in frontends', () => {
    const sites = { 'http-in': ports('tcp')['http-in'] ?? { backends: [] } };
    expect(text('n1', 'closed', sites)).toBe(text('n1', undefined, sites));
    const { sections } = renderHaproxyApp(
      { ...app, haproxy: ports('tcp'), ports: 'open', maintenance: true },
      'n1',
      settings,
    );
    expect(sections).toEqual([]);
  });
});
