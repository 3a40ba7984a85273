import { expect, it } from 'vitest';
import { toleratingMissingAddress } from '../../../../src/render/haproxy/binds.ts';

it.each([
  ['bind 172.17.0.1:5432', 'bind 172.17.0.1:5432 transparent'],
  ['bind *:1,10.0.0.1:2-3 accept-proxy', 'bind *:1,10.0.0.1:2-3 transparent accept-proxy'],
  ['bind ipv6@fd00::1:25 # transparent', 'bind ipv6@fd00::1:25 transparent # transparent'],
  ['bind ipv4@host.docker.internal:5432', 'bind ipv4@host.docker.internal:5432 transparent'],
])('adds `transparent` to "%s", so that it tolerates a missing address', (line, tolerant) => {
  expect(toleratingMissingAddress(line)).toBe(tolerant);
});

it.each([
  'bind *:1,:2,0.0.0.0:3,127.0.0.1:4',
  'bind :::1,[::]:2,ipv6@:3 v6only',
  'bind 10.0.0.1:1 transparent',
  'acl bind src 10.0.0.1',
])('leaves "%s" unchanged', (line) => {
  expect(toleratingMissingAddress(line)).toBe(line);
});
