import { expect, test } from 'vitest';
import { protectCommand } from '../../../src/cli/up/protect.ts';
import { type RuleForm, ruleCall, ruleFormOf, widerRulesOf } from '../../../web/domains/rule-form.ts';

const rule = (site: string, fields: object = {}) => ({
  site,
  method: 'password',
  from: [] as string[],
  port: 0,
  requiresBoth: false,
  exception: false,
  ...fields,
});

test.each<[string, object, Partial<RuleForm>, object, string]>([
  [
    'adding addresses to a password requires both',
    {},
    { addresses: 'office' },
    { access: 'unchanged', from: ['office'], requiresBoth: true },
    '--from office --keep-login --both --replace',
  ],
  [
    'editing the addresses of a sign-in retains its sessions and its exception',
    { method: 'sign-in', from: ['office'], exception: true },
    { addresses: 'vpn' },
    { access: 'unchanged', requiresBoth: false, exception: true },
    '--from vpn --keep-login --either --exception --replace',
  ],
  [
    'adding a password to an allowlist requires both',
    { method: 'addresses', from: ['office'] },
    { login: 'generated' },
    { access: 'password', password: 'generated', from: ['office'], requiresBoth: true },
    '--from office --password --both --replace',
  ],
  [
    'restricting a public path makes the wider rules apply again',
    { method: 'public', exception: true },
    { login: 'sign-in' },
    { access: 'sign-in', exception: false },
    '--sign-in --no-exception --replace',
  ],
])('%s', (_, fields, edits, request, flags) => {
  const current = rule('*/admin', fields);
  const edited = { app: 'shop', site: current.site, current, generated: 'generated' };
  expect(ruleCall(edited, { ...ruleFormOf(current), ...edits })).toMatchObject({
    request,
    command: ['domain', 'protect', 'shop', '*/admin', ...flags.split(' ')],
  });
  expect(protectCommand().parseOptions(flags.split(' '))).toEqual({ operands: [], unknown: [] });
});

test.each([
  ['*', []],
  ['a.example', ['*']],
  ['a.example/admin/users', ['*', 'a.example', '*/admin']],
  ['*/admin', ['*', 'a.example', 'b.example']],
  ['b.example/shop', ['b.example']],
  ['a.example/hooks/git', []],
])('the rules that are wider than %s are %j', (site, wider) => {
  const rules = [
    rule('*'),
    rule('a.example'),
    rule('b.example', { exception: true }),
    rule('*/admin'),
    rule('*/hooks', { method: 'public', exception: true }),
  ];
  expect(widerRulesOf(rules, site).map((each) => each.site)).toEqual(wider);
});
