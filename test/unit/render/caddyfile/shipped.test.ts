import { expect, it } from 'vitest';
import { caddyfileMissingModules, caddyfileViolations } from '../../../../src/render/caddyfile/problems.ts';
import { sitesWithMissingModules, sitesWithShippedModules } from '../../../support/caddy-module-sites.ts';
import { ordinarySites } from '../../../support/ordinary-sites.ts';

const site = (lines: string) => `# caddy v2\na.example.com {\n${lines}\n}`;

it.each(sitesWithMissingModules)('reports %j, but allows it for a custom Caddy', (lines, subject) => {
  expect(caddyfileMissingModules(site(lines))).toEqual([
    expect.stringContaining(`does not include ${subject}.`),
  ]);
  expect(caddyfileViolations(site(lines))).toEqual([]);
});

it.each([...ordinarySites, ...sitesWithShippedModules])('reports no missing module in %j', (lines) => {
  expect(caddyfileMissingModules(site(lines))).toEqual([]);
});

it('reports a module in an imported snippet once, at its position in the snippet', () => {
  const text =
    '(zip) {\n  encode br\n}\n(unused) {\n  rate_limit\n}\na.org {\n  import zip\n}\nb.org {\n  import zip\n}';
  expect(caddyfileMissingModules(text)).toEqual([
    `CADDYFILE line 2, column 10: covey's Caddy does not include the encoder "br". Use one of: gzip, zstd.`,
  ]);
});

it.each([
  ['handle {\n reverse_porxy c:80\n}', /line 4, column 2: .* Did you mean `reverse_proxy`\?/],
  ['@a paht /a', /Did you mean `path`\?/],
  ['reverse_proxy c:80 {\n transport http_ntlm\n}', /"http_ntlm" is unknown or not allowed here\. See docs/],
])('rejects the unknown name in %j, and suggests a similar one if it exists', (lines, expected) => {
  expect(caddyfileViolations(site(lines))).toEqual([expect.stringMatching(expected)]);
});
