import { describe, it } from 'vitest';
import { expectRejected, type Row, useCheckout, webWithBuild, withTopLevel } from './checkout-fixture.ts';

useCheckout();

describe('the tenant policy for builds', () => {
  it.each<Row>([
    ['a context above the repository', webWithBuild('context: .. # <-'), /context: .* is outside/],
    [
      'a context at an absolute path on the node',
      { 'compose.yaml': 'services:\n  web:\n    build: /etc # <-\n' },
      /context: \/etc is outside/,
    ],
    [
      'a git URL as the context',
      { 'compose.yaml': 'services:\n  web:\n    build: "https://git.example.com/x.git" # <-\n' },
      /outside/,
    ],
    [
      'a context that is a symlink out of the repository',
      { ...webWithBuild('context: out # <-'), out: '->..' },
      /outside/,
    ],
    [
      'a Dockerfile above the repository',
      webWithBuild('context: .', 'dockerfile: ../secret.env # <-'),
      /dockerfile: .*secret.env is outside/,
    ],
    [
      'a Dockerfile that is a symlink out of the repository',
      { ...webWithBuild('context: .', 'dockerfile: File # <-'), File: '->../secret.env' },
      /dockerfile: .*File is outside/,
    ],
    [
      'a .dockerignore that is a symlink out of the repository',
      { ...webWithBuild('context: . # <-'), '.dockerignore': '->../secret.env' },
      /dockerignore/,
    ],
    [
      'an additional context outside the repository',
      webWithBuild('context: .', 'additional_contexts: {etc: /etc} # <-'),
      /additional_contexts.etc: \/etc/,
    ],
    [
      'another service as an additional context',
      webWithBuild('context: .', 'additional_contexts: {base: "service:web"} # <-'),
      /service:web is not a directory in the repository.*`target`/,
    ],
    ['the host network', webWithBuild('context: .', 'network: host # <-'), /build.network: host/],
    ['a privileged build', webWithBuild('context: .', 'privileged: true # <-'), /privileged/],
    ['an entitlement', webWithBuild('context: .', 'entitlements: [security.insecure] # <-'), /entitlements/],
    ["the peer's SSH keys", webWithBuild('context: .', 'ssh: [default] # <-'), /build.ssh/],
    [
      'an external build secret that names a file on the node',
      withTopLevel(
        webWithBuild('context: .', 'secrets: [{source: key, target: /etc/covey/tls/node.key}] # <-'),
        'secrets: {key: {external: true}}',
      ),
      /build.secrets.source: secret key is not a file in the repository/,
    ],
    [
      'an additional context whose name contains "=" and leads to a directory on the node',
      {
        ...webWithBuild('context: .', 'additional_contexts: {"x=./in": "."} # <-'),
        'in=/deploy/x': '->/etc',
      },
      /the name contains "="/,
    ],
    [
      'a cache import from the node',
      webWithBuild('context: .', 'cache_from: ["type=local,src=/x"] # <-'),
      /cache_from/,
    ],
    ['a cache export', webWithBuild('context: .', 'cache_to: ["type=local,dest=/x"] # <-'), /cache_to/],
    [
      'the build argument that selects the namespace of cache mounts',
      webWithBuild('context: .', 'args: {BUILDKIT_CACHE_MOUNT_NS: x} # <-'),
      /this argument is reserved for covey/,
    ],
    [
      'a custom frontend in the Dockerfile',
      { ...webWithBuild('context: .'), Dockerfile: '#syntax=example.com/own # <-\nFROM alpine:3\n' },
      /custom frontends are not allowed for tenants \(example.com\/own\)/,
    ],
    [
      'a custom frontend in dockerfile_inline',
      webWithBuild(
        'context: .',
        'dockerfile_inline: |',
        '  // syntax=example.com/own # <-',
        '  FROM alpine:3',
      ),
      /custom frontends .*example.com\/own/,
    ],
    [
      "an ADD that downloads a URL from the node's network",
      {
        ...webWithBuild('context: .'),
        Dockerfile: 'FROM alpine:3\nADD a.txt /\nADD --chmod=644 http://127.0.0.1:8500/v1/kv /kv # <-\n',
      },
      /Dockerfile:3: `ADD` would download http:\/\/127.0.0.1:8500\/v1\/kv from the node's own network/,
    ],
    ['additional image tags', webWithBuild('context: .', 'tags: ["postgres:17"] # <-'), /tags/],
    [
      'a built image with the name of a public image',
      {
        'compose.yaml': 'services:\n  web:\n    build: .\n    image: postgres:17 # <-\n',
        Dockerfile: '# syntax=docker/dockerfile:1\nFROM alpine:3\n',
      },
      /postgres:17 would tag the built image/,
    ],
  ])('rejects %s', (_, files, message, options) => expectRejected(files, message, options));
});
