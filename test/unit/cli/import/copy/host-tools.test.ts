import { expect, it } from 'vitest';
import { parseHostTools } from '../../../../../src/cli/import/copy/host-tools.ts';

const rsync = (protocol: number, capabilities = 'ACLs, xattrs') =>
  `rsync  version 3.1.2  protocol version ${protocol} Capabilities: ${capabilities}`;
const FACTS = {
  uid: '1000',
  architecture: 'amd64',
  rsync: rsync(31),
  find: 'gnu',
  sync: 'filesystem',
  tar: 'yes',
  ldd: 'yes',
};

function parse(facts: Record<string, string | undefined>) {
  const entries = Object.entries({ ...FACTS, ...facts }).filter(([, value]) => value !== undefined);
  return parseHostTools('old', entries.map((entry) => entry.join('=')).join('\n'));
}

it.each([
  [{}, 'container', true],
  [{ uid: '0' }, 'root', true],
  [{ sudo: 'yes' }, 'sudo', true],
  [{ uid: '0', security: '[name=seccomp name=userns]' }, 'container', true],
  [{ rsync: '' }, 'container', false],
  [{ rsync: rsync(30) }, 'container', false],
  [{ rsync: rsync(31, 'no ACLs, xattrs') }, 'container', false],
  [{ uid: '0', find: undefined }, 'root', false],
])('a host with %j is read as %s, with its own programs: %s', (facts, access, hasCopyPrograms) => {
  expect(parse(facts)).toEqual({ access, hasCopyPrograms, architecture: 'amd64' });
});

it.each([
  [{ architecture: '' }, /cannot use Docker/],
  [{ tar: undefined }, /without tar/],
])('a host with %j is rejected', (facts, message) => {
  expect(() => parse(facts)).toThrow(message);
});
