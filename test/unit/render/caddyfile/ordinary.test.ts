import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { load } from 'js-yaml';
import { expect, it } from 'vitest';
import {
  caddyfileMissingModules,
  caddyfileProblems,
  caddyfileViolations,
} from '../../../../src/render/caddyfile/problems.ts';
import { ordinarySites } from '../../../support/ordinary-sites.ts';

const corpus = join(import.meta.dirname, '../../../integration/proxy/v1-corpus/cases');
const names = { ONE: 'one:80', TWO: 'two:80', PHP: 'php:9000', DOWN: 'down:1', SITE: 'a.example.com' };

interface Case {
  readonly caddyfile: string;
  readonly refused?: string;
}

/**
 * The Caddy 1 files from `test/integration/proxy/v1-corpus`, where each is served and requested.
 */
const caddy1Files = readdirSync(corpus).flatMap((file) =>
  Object.entries(load(readFileSync(join(corpus, file), 'utf8')) as Record<string, Case>).flatMap(
    ([title, { caddyfile, refused }]) => {
      const lines = Object.entries(names).reduce(
        (text, [name, address]) => text.replaceAll(name, address),
        caddyfile,
      );
      const text = caddyfile.includes('SITE') ? lines : `http://a.example.com {\n${lines}\n}`;
      // Apps may not read the environment variables of the node's Caddy.
      const isServed = refused === undefined && !text.includes('{$');
      return isServed ? [{ title: `${file}: ${title}`, text: `# caddy v1\n${text}` }] : [];
    },
  ),
);

it.each(caddy1Files)('accepts the Caddy 1 file $title', ({ text }) => {
  expect([...caddyfileViolations(text), ...caddyfileMissingModules(text)]).toEqual([]);
});

/** Plugin directives, for operators who use a custom Caddy build. */
const pluginSites = [
  'tls {\n dns cloudflare token\n}\ntracing {\n span shop\n}',
  'rate_limit {\n zone login {\n  match {\n   path /login\n  }\n  key {remote_host}\n  events 10\n  window 1m\n }\n}\nrespond x',
  '@near maxmind_geolocation {\n db_path /data/geo/country.mmdb\n allow_countries DE FR\n}\nrespond @near x',
  'route {\n replace {\n  old new\n }\n reverse_proxy c:80\n}',
];

it.each([...ordinarySites, ...pluginSites])('accepts the ordinary site %j', (lines) => {
  const text = `# caddy v2\na.example.com, http://b.example.com {\n${lines}\n}`;
  expect([...caddyfileProblems(text), ...caddyfileViolations(text)]).toEqual([]);
});
