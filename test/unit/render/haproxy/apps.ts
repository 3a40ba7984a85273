import type { HaproxyApp } from '../../../../src/render/haproxy/config.ts';
import { mergeHaproxy, parseHaproxy } from '../../../../src/render/haproxy/definition.ts';
import type { HaproxyParts } from '../../../../src/render/haproxy/parts.ts';

export const members = [
  { name: 'node2', address: '10.0.0.2' },
  { name: 'node1', address: '10.0.0.1' },
];

export const ssh = mergeHaproxy([
  {
    ct: 'sshservice_container_name',
    part: parseHaproxy(`{
      "ssh-config-name": {
        "frontend": { "mode": "tcp", "bind": ["*:2222"] },
        "backends": [{ "name": "ssh-service", "use_backend_option": "", "port": "22", "peer_port": "2222" }]
      }
    }`),
  },
]);

export function app(changes: Partial<HaproxyApp> = {}): HaproxyApp {
  return {
    name: 'foo_master.ddb14',
    master: 'node1',
    ip: '10.0.0.1',
    domains: [],
    maintenance: false,
    ...changes,
  };
}

export function sections(parts: HaproxyParts): string {
  return parts.sections.map(({ text }) => text).join('\n');
}

/** The lines of covey's HTTP backends that replace HAProxy's own errors. */
export const OUTAGE_ERRORS = `http-error status 503 content-type text/plain string "This site is under maintenance." hdr retry-after 60 hdr cache-control no-store
    http-error status 502 content-type text/plain string "This site is under maintenance." hdr retry-after 60 hdr cache-control no-store hdr covey-proxy-error 1
    http-after-response set-status 503 if { status 502 } { res.hdr(covey-proxy-error) -m found }
    http-after-response del-header covey-proxy-error if { status 503 }`;
