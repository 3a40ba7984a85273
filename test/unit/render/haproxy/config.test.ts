import { describe, expect, it } from 'vitest';
import { readHaproxy } from '../../../../src/render/haproxy/checks.ts';
import { renderHaproxy, renderHaproxyApp } from '../../../../src/render/haproxy/config.ts';
import { app, members, OUTAGE_ERRORS, ssh } from './apps.ts';

describe('haproxy.cfg', () => {
  it('contains the built-in frontends, the node backends and the app sections in that order', () => {
    const rule = (host: string) =>
      readHaproxy({
        'http-in': {
          backends: [
            { name: host, use_backend_option: `if { hdr(host) ${host} }`, port: 80, peer_port: 80, ct: 'c' },
          ],
        },
      });
    const text = renderHaproxy({
      node: 'node1',
      members,
      apps: [
        app({ name: 'z', haproxy: ssh, domains: ['z.example.com'] }),
        app({ name: 'b', master: 'node2', ip: '10.0.0.2', haproxy: rule('b') }),
        app({ name: 'a', haproxy: rule('a') }),
      ],
      swarm: [{ key: 's', domains: [], haproxy: rule('s') }],
    });
    expect(text.slice(text.indexOf('frontend http-in'))).toBe(`frontend http-in
    mode http
    maxconn 1000000
    bind *:80
    bind *:1080 accept-proxy id 2
    option socket-stats
    option httplog
    http-request set-var(txn.to) req.hdr(host),host_only,lower,rtrim(.),map_str(/var/lib/covey/haproxy/domains.map)
    http-request set-var(txn.to) str(node-node1) if { so_id 2 100 } { var(txn.to) -m beg away- }
    http-request set-var(txn.to) var(txn.to),bytes(5) if { var(txn.to) -m beg away- }
    http-request deny deny_status 503 if { so_id 2 100 } { var(txn.to) -m beg node- } !{ var(txn.to) -m str node-node1 }
    http-request set-var-fmt(txn.client) %[src]/%[src_port]/%[txn.id32]
    http-request track-sc3 var(txn.client) table open-connections
    use_backend %[var(txn.to)]-http if { var(txn.to) -m found }
    use_backend http-a if { hdr(host) a }
    use_backend http-b if { hdr(host) b }
    use_backend http-swarm-s if { hdr(host) s }

frontend https-in
    mode tcp
    maxconn 1000000
    bind *:443
    bind *:1443 accept-proxy id 2
    option socket-stats
    option tcplog
    tcp-request inspect-delay 5s
    tcp-request content set-var(txn.to) req.ssl_sni,lower,map_str(/var/lib/covey/haproxy/domains.map) if { req.ssl_hello_type 1 }
    tcp-request content set-var(txn.to) str(node-node1) if { so_id 2 100 } { var(txn.to) -m beg away- }
    tcp-request content set-var(txn.to) var(txn.to),bytes(5) if { var(txn.to) -m beg away- }
    tcp-request content reject if { so_id 2 100 } { var(txn.to) -m beg node- } !{ var(txn.to) -m str node-node1 }
    tcp-request content set-var-fmt(txn.client) %[src]/%[src_port]/%[txn.id32]
    tcp-request content track-sc3 var(txn.client) table open-connections
    tcp-request content accept if { req.ssl_hello_type 1 }
    use_backend %[var(txn.to)]-https if { var(txn.to) -m found }

backend open-connections
    stick-table type string len 64 size 1m expire 1s

backend node-node1-http
    mode http
    option abortonclose
    ${OUTAGE_ERRORS}
    http-request disable-l7-retry unless METH_GET
    retry-on conn-failure empty-response
    retries 3
    option redispatch 1
    server caddy unix@/var/lib/covey/haproxy/caddy-http.sock send-proxy-v2 check inter 60s fastinter 100ms downinter 100ms fall 1 rise 1 observe layer4 error-limit 1 on-error mark-down
    server waiting unix@/run/covey/wait-http.sock send-proxy-v2 backup

frontend wait-http-in
    mode http
    maxconn 1000000
    bind unix@/run/covey/wait-http.sock mode 600 accept-proxy
    default_backend wait-http

backend wait-http
    mode http
    option abortonclose
    ${OUTAGE_ERRORS}
    timeout connect 200ms
    retries 150
    option redispatch 1
    server caddy unix@/var/lib/covey/haproxy/caddy-http.sock send-proxy-v2 check inter 60s fastinter 100ms downinter 100ms fall 1 rise 1 observe layer4 error-limit 1 on-error mark-down
    server nobody 127.0.0.1:1 backup

backend node-node1-https
    mode tcp
    timeout connect 200ms
    retries 150
    option redispatch 1
    server caddy unix@/var/lib/covey/haproxy/caddy-https.sock send-proxy-v2 check inter 60s fastinter 100ms downinter 100ms fall 1 rise 1 observe layer4 error-limit 1 on-error mark-down
    server nobody 127.0.0.1:1 backup

frontend wait-https
    mode tcp
    maxconn 1000000
    bind unix@/run/covey/wait-https.sock mode 600 accept-proxy
    default_backend node-node1-https

backend node-node2-http
    mode http
    option abortonclose
    server node2 10.0.0.2:1080 send-proxy-v2
    timeout connect 3s
    retries 4
    server :reroute unix@/run/covey/reroute-15b18a724325-http.sock send-proxy-v2
    use-server node2 if TRUE
    balance first
    option redispatch -1
    ${OUTAGE_ERRORS}

backend node-node2-https
    mode tcp
    server node2 10.0.0.2:1443 send-proxy-v2
    timeout connect 3s
    retries 4
    server :reroute unix@/run/covey/reroute-15b18a724325-https.sock send-proxy-v2
    use-server node2 if TRUE
    balance first
    option redispatch -1

frontend reroute-http
    mode http
    http-request set-var(txn.to) req.hdr(host),host_only,lower,rtrim(.),map_str(/var/lib/covey/haproxy/domains.map)
    http-request set-var(txn.wildcard) req.hdr(host),host_only,lower,rtrim(.),regsub(^[^.]+,*),map_str(/var/lib/covey/haproxy/domains.map) unless { var(txn.to) -m found }
    http-request set-var(txn.to) var(txn.wildcard) if { var(txn.wildcard) -m found }
    http-request set-var(txn.to) var(txn.to),bytes(5) if { var(txn.to) -m beg away- }
    maxconn 1000000
    bind unix@/run/covey/reroute-15b18a724325-http.sock mode 600 accept-proxy name node-node2
    use_backend %[var(txn.to)]-http if { var(txn.to) -m beg node- } !{ so_name,strcmp(txn.to) eq 0 }
    default_backend outage-http

frontend reroute-https
    mode tcp
    tcp-request inspect-delay 5s
    tcp-request content set-var(txn.to) req.ssl_sni,lower,map_str(/var/lib/covey/haproxy/domains.map) if { req.ssl_hello_type 1 }
    tcp-request content set-var(txn.wildcard) req.ssl_sni,lower,regsub(^[^.]+,*),map_str(/var/lib/covey/haproxy/domains.map) unless { var(txn.to) -m found }
    tcp-request content set-var(txn.to) var(txn.wildcard) if { var(txn.wildcard) -m found }
    tcp-request content set-var(txn.to) var(txn.to),bytes(5) if { var(txn.to) -m beg away- }
    maxconn 1000000
    bind unix@/run/covey/reroute-15b18a724325-https.sock mode 600 accept-proxy name node-node2
    use_backend %[var(txn.to)]-https if { var(txn.to) -m beg node- } !{ so_name,strcmp(txn.to) eq 0 }
    default_backend outage-https

backend outage-http
    mode http
    option abortonclose
    server page unix@/run/covey/outage-http.sock
    ${OUTAGE_ERRORS}

backend outage-https
    mode tcp
    server page unix@/run/covey/outage-https.sock

backend http-a
    mode http
    option abortonclose
    server node1 c:80 resolvers dns check inter 3s

backend http-b
    mode http
    option abortonclose
    server node2 10.0.0.2:80 resolvers dns check inter 3s

frontend front-ssh-config-name
    tcp-request session set-var(sess.covey_now) date
    tcp-request session reject if { src,map_ip(/var/lib/covey/haproxy/blocks.map),param(594e519ae499312b),sub(sess.covey_now) gt 0 }
    tcp-request session reject if { src,map_ip(/var/lib/covey/haproxy/blocks.map),param(all),sub(sess.covey_now) gt 0 }
    mode tcp
    bind *:2222
    use_backend backend-ssh-service

backend backend-ssh-service
    mode tcp
    server node1 sshservice_container_name:22

backend http-swarm-s
    mode http
    option abortonclose
    server swarm_service c:80 resolvers dns check inter 3s
`);
  });

  it('retries an empty response from Caddy at most three times, regardless of the wait for Caddy', () => {
    const backends = renderHaproxy({ node: 'node1', members, apps: [] }).split(/^(?=frontend |backend )/m);
    const retrying = backends.filter(
      (each) => /retry-on .*empty-response/.test(each) && each.includes('/caddy-http.sock'),
    );
    expect(retrying.map((each) => /retries \d+/.exec(each)?.[0])).toEqual(['retries 3']);
  });

  it("contains the swarm proxy's backends only if a swarm key has domains", () => {
    const haproxy = readHaproxy(
      { ssh: { frontend: { mode: 'tcp', bind: ['*:2222'] }, backends: [{ port: 22, ct: 'test' }] } },
      'swarm',
    );
    const swarm = [
      { key: 'b', domains: ['s.example.com'], haproxy: {} },
      { key: 'a', domains: [], haproxy },
    ];
    const text = renderHaproxy({ node: 'node1', members: [], apps: [], swarm });
    expect(text.slice(text.indexOf('backend swarm-http'))).toBe(`backend swarm-http
    mode http
    option abortonclose
    server swarm_service swarm_reverse:80 resolvers dns check inter 3s

backend swarm-https
    mode tcp
    server swarm_service swarm_reverse:443 resolvers dns check inter 3s

frontend swarm-front-ssh
    mode tcp
    bind *:2222
    use_backend swarm-backend-test

backend swarm-backend-test
    mode tcp
    server swarm_service test:22
`);
    const inactive = swarm.map((key) => ({ ...key, domains: [], maintenance: true }));
    const without = renderHaproxy({ node: 'node1', members: [], apps: [] });
    expect(renderHaproxy({ node: 'node1', members: [], apps: [], swarm: inactive })).toBe(without);
  });

  it('does not depend on domains or member order, nor on the master of an app without HAPROXY', () => {
    const one = renderHaproxy({ node: 'node1', members, apps: [app({ domains: ['a.example.com'] })] });
    const two = renderHaproxy({
      node: 'node1',
      members,
      apps: [app({ domains: [], master: 'node2', ip: '10.0.0.2' })],
    });
    expect(two).toBe(one);
    expect(renderHaproxy({ node: 'node1', members: members.toReversed(), apps: [] })).toBe(one);
  });

  it('writes an IPv6 address in brackets, and rejects a name or address that would break a line', () => {
    const text = renderHaproxy({ node: 'a', members: [{ name: 'b', address: 'fd00::1' }], apps: [] });
    expect(text).toContain('server b [fd00::1]:1080 send-proxy-v2');
    const bad = [{ name: 'b c', address: '10.0.0.1' }];
    expect(() => renderHaproxy({ node: 'a', members: bad, apps: [] })).toThrow('The node name "b c"');
    const member = { name: 'b', address: '10.0.0.1\n' };
    expect(() => renderHaproxy({ node: 'a', members: [member], apps: [] })).toThrow(
      'is not a valid IP address',
    );
    expect(() => renderHaproxyApp(app({ haproxy: ssh, ip: 'x:1 y' }), 'node2')).toThrow(
      '"x:1 y" of foo_master.ddb14 is not a valid IP address',
    );
    expect(() => renderHaproxyApp(app({ master: 'x\ny' }), 'node1')).toThrow('The node name');
  });
});
