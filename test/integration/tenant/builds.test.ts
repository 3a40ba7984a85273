import { describe, it } from 'vitest';
import { beside, built, expectRefused, type Row, useCheckout } from './one-checkout.ts';

useCheckout();

describe('a build has the repository alone', () => {
  it.each<Row>([
    ['a context above', built('context: .. # <-'), /context: .* is outside/],
    [
      'a context of the node',
      { 'compose.yaml': 'services:\n  web:\n    build: /etc # <-\n' },
      /context: \/etc is outside/,
    ],
    [
      'a context by git',
      { 'compose.yaml': 'services:\n  web:\n    build: "https://git.example.com/x.git" # <-\n' },
      /outside/,
    ],
    ['a context by a link', { ...built('context: out # <-'), out: '->..' }, /outside/],
    [
      'a Dockerfile above',
      built('context: .', 'dockerfile: ../secret.env # <-'),
      /dockerfile: .*secret.env is outside/,
    ],
    [
      'a Dockerfile by a link',
      { ...built('context: .', 'dockerfile: File # <-'), File: '->../secret.env' },
      /dockerfile: .*File is outside/,
    ],
    [
      'a .dockerignore by a link',
      { ...built('context: . # <-'), '.dockerignore': '->../secret.env' },
      /dockerignore/,
    ],
    [
      'more contexts',
      built('context: .', 'additional_contexts: {etc: /etc} # <-'),
      /additional_contexts.etc: \/etc/,
    ],
    [
      'what another service builds',
      built('context: .', 'additional_contexts: {base: "service:web"} # <-'),
      /service:web is not a directory in the repository.*`target`/,
    ],
    ['the network of the node', built('context: .', 'network: host # <-'), /build.network: host/],
    ['all rights', built('context: .', 'privileged: true # <-'), /privileged/],
    ['an entitlement', built('context: .', 'entitlements: [security.insecure] # <-'), /entitlements/],
    ["the peer's keys", built('context: .', 'ssh: [default] # <-'), /build.ssh/],
    [
      'a file of the node by the name of a secret',
      beside(
        built('context: .', 'secrets: [{source: key, target: /etc/covey/tls/node.key}] # <-'),
        'secrets: {key: {external: true}}',
      ),
      /build.secrets.source: secret key is not a file in the repository/,
    ],
    [
      'a folder of the node by the name of a context',
      {
        ...built('context: .', 'additional_contexts: {"x=./in": "."} # <-'),
        'in=/deploy/x': '->/etc',
      },
      /the name contains "="/,
    ],
    ['a cache of the node', built('context: .', 'cache_from: ["type=local,src=/x"] # <-'), /cache_from/],
    ['a cache that is written', built('context: .', 'cache_to: ["type=local,dest=/x"] # <-'), /cache_to/],
    [
      "all apps' caches, by a setting",
      built('context: .', 'args: {BUILDKIT_CACHE_MOUNT_NS: x} # <-'),
      /this argument is reserved for covey/,
    ],
    [
      "all apps' caches, by a program",
      { ...built('context: .'), Dockerfile: '#syntax=example.com/own # <-\nFROM alpine:3\n' },
      /custom frontends are not allowed for tenants \(example.com\/own\)/,
    ],
    [
      'the same in the compose file',
      built('context: .', 'dockerfile_inline: |', '  // syntax=example.com/own # <-', '  FROM alpine:3'),
      /custom frontends .*example.com\/own/,
    ],
    [
      'what the node reaches',
      {
        ...built('context: .'),
        Dockerfile: 'FROM alpine:3\nADD a.txt /\nADD --chmod=644 http://127.0.0.1:8500/v1/kv /kv # <-\n',
      },
      /Dockerfile:3: `ADD` would download http:\/\/127.0.0.1:8500\/v1\/kv from the node's own network/,
    ],
    ['names for others', built('context: .', 'tags: ["postgres:17"] # <-'), /tags/],
    [
      'the name of a common image',
      {
        'compose.yaml': 'services:\n  web:\n    build: .\n    image: postgres:17 # <-\n',
        Dockerfile: '# syntax=docker/dockerfile:1\nFROM alpine:3\n',
      },
      /postgres:17 would tag the built image/,
    ],
  ])('%s', (_, files, what, options) => expectRefused(files, what, options));
});
