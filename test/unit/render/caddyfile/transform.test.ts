import { expect, it } from 'vitest';
import { upstreamName } from '../../../../src/app/upstream-name.ts';
import { withReplacedUpstreams } from '../../../../src/render/caddyfile/transform.ts';

const ID = '0123456789abcdef';
const names = { 'foo-web-1': [upstreamName(ID)] };

it("replaces a container's name by its short ID only in upstreams", () => {
  const caddyfile = `(shared) {
  reverse_proxy {args[0]} http://foo-{args[1]}-1:8080 other:80
}
foo.example.com {
  import shared /api/* web
  handle /x {
    reverse_proxy Foo-Web-1 {
      to foo-web-1:81
      header_up X-Name foo-web-1
    }
  }
  respond /name foo-web-1
}`;
  expect(withReplacedUpstreams(caddyfile, names)).toBe(`# caddy v2
foo.example.com {
    reverse_proxy /api/* http://0123456789ab:8080 other:80
    handle /x {
        reverse_proxy 0123456789ab {
            to 0123456789ab:81
            header_up X-Name foo-web-1
        }
    }
    respond /name foo-web-1
}
`);
});

it('balances across several containers, and adds retries unless the app sets its own', () => {
  const caddyfile = `foo.example.com {
  reverse_proxy http://foo-web-1:8080
  reverse_proxy /api/* {
    to foo-web-1:81
    lb_policy cookie
    handle_response {
      reverse_proxy foo-web-1:82 other:82
    }
  }
  reverse_proxy /own/* foo-web-1:83 {
    lb_retries 1
  }
  reverse_proxy other:80
}`;
  // A request that a container aborts neither excludes that container nor is sent to the next one.
  const retryLines = (indent: string) =>
    ['lb_retries 20', 'lb_retry_match {', '    not path *', '}'].map((line) => `${indent}${line}\n`).join('');
  expect(withReplacedUpstreams(caddyfile, { 'foo-web-1': ['foo-web-1', 'foo-web-2'] })).toBe(`# caddy v2
foo.example.com {
    reverse_proxy http://foo-web-1:8080 http://foo-web-2:8080 {
${retryLines('        ')}    }
    reverse_proxy /api/* {
${retryLines('        ')}        to foo-web-1:81 foo-web-2:81
        lb_policy cookie
        handle_response {
            reverse_proxy foo-web-1:82 foo-web-2:82 other:82 {
${retryLines('                ')}            }
        }
    }
    reverse_proxy /own/* foo-web-1:83 foo-web-2:83 {
        lb_retries 1
    }
    reverse_proxy other:80
}
`);
});
