import { expect, it } from 'vitest';
import { renderHaproxyApp } from '../../../../src/render/haproxy/config.ts';
import { haproxyDefaults } from '../../../../src/render/haproxy/settings.ts';

const settings = { ...haproxyDefaults, hold: { seconds: 7, queue: 20 } };
const app = { name: 'a', master: 'n1', ip: '192.0.2.1', domains: [], maintenance: true };
const textsOf = (waits: 'closed' | 'open') =>
  renderHaproxyApp({ ...app, waits }, 'n1', settings).sections.map(({ text }) => text);

const pass = `frontend pass-ca978112ca1b-http-in
    mode tcp
    bind unix@/run/covey/pass-ca978112ca1b-http.sock mode 600 accept-proxy
    maxconn 1000000
    default_backend pass-ca978112ca1b-http
`;

it('holds requests within the configured time and queue limits, and can resend them to the local Caddy', () => {
  const texts = textsOf('closed');
  expect(texts.slice(0, 4)).toEqual([
    `frontend hold-ca978112ca1b-http-in
    mode http
    bind unix@/run/covey/hold-ca978112ca1b-http.sock mode 600 thread 1
    maxconn 1020
    http-request deny deny_status 503 if { be_conn(hold-ca978112ca1b-http) ge 20 }
    default_backend hold-ca978112ca1b-http
`,
    `backend hold-ca978112ca1b-http
    mode http
    option abortonclose
    timeout server 7000ms
    timeout connect 200ms
    retries 35
    http-reuse never
    server peer 127.0.0.1:7755
`,
    pass,
    `backend pass-ca978112ca1b-http
    mode tcp
    server caddy unix@/var/lib/covey/haproxy/caddy-http.sock send-proxy-v2
`,
  ]);
  expect(texts[7]).toContain('server caddy unix@/var/lib/covey/haproxy/caddy-https.sock send-proxy-v2');
});

it('renders the same sections for an open and a closed hold, so that releasing needs no reload', () => {
  expect(textsOf('open')).toEqual(textsOf('closed'));
});

it('extends the hold time if the app takes longer to stop', () => {
  const slow = renderHaproxyApp({ ...app, waits: 'closed', longer: 30 }, 'n1', settings);
  const text = slow.sections.map((each) => each.text).join('');
  expect(text.match(/timeout server \d+ms|retries \d+/g)).toEqual([
    ...['timeout server 37000ms', 'retries 185'],
    ...['timeout server 37000ms', 'retries 185'],
  ]);
});

it('forwards requests to the other node, whether or not requests were held here before', () => {
  const passesTo = '2001:db8::2';
  const textsTo = (waits?: 'open') =>
    renderHaproxyApp({ ...app, passesTo, ...(waits && { waits }) }, 'n1', settings).sections.map(
      ({ text }) => text,
    );
  const texts = textsTo();
  expect(texts.slice(0, 3)).toEqual([
    `frontend hold-ca978112ca1b-http-in
    mode http
    bind unix@/run/covey/hold-ca978112ca1b-http.sock mode 600
    maxconn 1000000
    http-request return status 204
`,
    pass,
    `backend pass-ca978112ca1b-http
    mode tcp
    server node [2001:db8::2]:1080 send-proxy-v2
    timeout connect 3s
    retries 4
`,
  ]);
  expect(texts).toHaveLength(6);
  expect(texts[5]).toContain('server node [2001:db8::2]:1443 send-proxy-v2');
  expect(textsTo('open')).toEqual(texts);
});

it('renders no sections for an app in maintenance mode that has no hold', () => {
  expect(renderHaproxyApp(app, 'n1', settings).sections).toEqual([]);
});
