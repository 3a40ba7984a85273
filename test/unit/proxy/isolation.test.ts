import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createApplier } from '../../../src/proxy/applier.ts';
import { joinCaddyfile } from '../../../src/proxy/caddy/adapter.ts';
import type { GoodParts } from '../../../src/proxy/good-parts.ts';
import type { Caddyfile } from '../../../src/render/caddyfile/ast.ts';
import { parseCaddyfile } from '../../../src/render/caddyfile/parser.ts';
import { printCaddyfile } from '../../../src/render/caddyfile/printer.ts';
import { mutatedApp } from '../../support/mutations.ts';
import { apps, type RawRecord, viewOfRecords } from '../../support/records.ts';

const signal = new AbortController().signal;

/** Rejects duplicates, as Caddy does for site addresses and HAProxy for section names. */
function rejectDuplicates(names: readonly string[]): void {
  const twice = names.find((name, index) => names.indexOf(name) !== index);
  if (twice !== undefined) throw new CoveyError('invalid', `${twice} is there twice`);
}

/**
 * Simulates a node whose proxies accept almost everything, so that any isolation comes from covey
 * itself.
 */
function node() {
  let good: GoodParts = { caddy: new Map(), haproxy: new Map(), hosts: new Map() };
  const live = { caddyfile: '', haproxy: '', map: new Map<string, string>() as ReadonlyMap<string, string> };
  const applier = createApplier({
    node: 'n1',
    settings: { internalCa: true },
    caddy: {
      validate: async (text) => rejectDuplicates(addressesOf(text)),
      load: async (caddyfile) => {
        const text = joinCaddyfile(caddyfile);
        rejectDuplicates(addressesOf(text));
        live.caddyfile = text;
      },
      idle: async () => undefined,
    },
    haproxy: {
      validate: async () => undefined,
      apply: async ({ config, map }) => {
        live.haproxy = config;
        live.map = map;
      },
    },
    goodParts: {
      load: async () => good,
      save: async (parts) => {
        good = parts;
      },
    },
  });
  return {
    live,
    apply: (records: ReadonlyMap<string, RawRecord>, maintenance: readonly string[] = []) =>
      applier.apply(viewOfRecords(records, maintenance), signal),
  };
}

const addressesOf = (text: string) =>
  parseCaddyfile(text).sites.flatMap(({ addresses }) => addresses.map((address) => address.text));

type Live = ReturnType<typeof node>['live'];

/**
 * Parses a Caddyfile as Caddy does, which substitutes environment variables before it splits the
 * text into tokens.
 */
const asCaddyReads = (text: string): Caddyfile =>
  parseCaddyfile(text.replace(/\{\$[^}:]*(?::([^}]*))?\}/g, (_, otherwise?: string) => otherwise ?? ''));

/** Returns Caddy's configuration without the sites and snippets of one app. */
function caddyWithout(app: string, { caddyfile }: Live): string {
  const file = asCaddyReads(caddyfile);
  const name = app.split('_', 1)[0];
  const owned = new Set([`http://${name}.example.com`, `https://${name}.example.com`]);
  const part = caddyfile.split(/^(?=# app )/m).find((text) => text.startsWith(`# app ${app}\n`));
  for (const site of part === undefined ? [] : parseCaddyfile(part).sites)
    for (const { text } of site.addresses) owned.add(text);
  return printCaddyfile({
    ...file,
    snippets: file.snippets.filter((snippet) => !snippet.name.startsWith(`${app}/`)),
    sites: file.sites.filter(({ addresses }) => !addresses.every(({ text }) => owned.has(text))),
  });
}

/**
 * Splits haproxy.cfg into sections as HAProxy does: by the first word of a line, regardless of
 * indentation.
 */
function sections({ haproxy }: Live): Map<string, string> {
  const heads =
    'global|defaults|frontend|backend|listen|resolvers|userlist|peers|mailers|cache|program|ring|http-errors';
  const found = haproxy
    .replace(/\\\n/g, ' ')
    .split(new RegExp(`^(?=[ \\t]*(?:${heads})(?:[ \\t]|$))`, 'm'))
    .map((text) => [text.split('\n', 1)[0] ?? '', text.trimEnd()] as const);
  expect(new Set(found.map(([head]) => head)).size).toBe(found.length);
  return new Map(found);
}

const binds = (text: string) => [...text.matchAll(/^ +bind \S*?(\d+)(?:-(\d+))?(?: .*)?$/gm)];
const before = node();
await before.apply(apps);
const base = before.live;
const short = (app: string) => app.split('_', 1)[0] ?? '';

it("leaves the live configuration of other apps unchanged for any mutation of one app's record", async () => {
  await fc.assert(
    fc.property(mutatedApp, async ({ app, record, maintenance }) => {
      const { live, apply } = node();
      await apply(apps);
      const quarantined = await apply(new Map(apps).set(app, record), maintenance ? [app] : []);
      const lost = quarantined.filter((each) => each.app === 'swarm/wanted' && each.part === 'swarm');
      expect(quarantined.filter((each) => each.app !== app && !lost.includes(each))).toEqual([]);

      // Caddy: compare both the text and the parsed result.
      for (const part of base.caddyfile.split(/^(?=# app )/m))
        if (!part.startsWith(`# app ${app}\n`)) expect(live.caddyfile).toContain(part.trimEnd());
      expect(caddyWithout(app, live)).toBe(caddyWithout(app, base));

      // HAProxy: compare the sections of other apps, and their lines in the shared sections.
      const [was, is] = [sections(base), sections(live)];
      const name = short(app);
      const mayChange = [name, ...(lost.length > 0 ? ['wanted'] : [])];
      const isSocketOfNewMaster = (line: string) =>
        !was.has(`backend node-${record.master}-http`) &&
        line.startsWith('    bind unix@/run/covey/reroute-') &&
        line.endsWith(` name node-${record.master}`);
      for (const [head, text] of was) {
        if (mayChange.some((one) => head.endsWith(`-${one}`))) continue;
        const expectedLines = /^frontend https?-in$/.test(head)
          ? text.split('\n').filter((line) => !mayChange.some((one) => line.includes(`-${one}`)))
          : [text];
        const lines = is.get(head)?.split('\n');
        if (expectedLines.length > 1) for (const line of expectedLines) expect(lines).toContain(line);
        else expect(lines?.filter((line) => !isSocketOfNewMaster(line)).join('\n')).toBe(text);
      }
      const taken = [...was]
        .filter(([head]) => !mayChange.some((one) => head.endsWith(`-${one}`)))
        .flatMap(([, text]) => binds(text));
      for (const [head, text] of is) {
        if (was.has(head) && !mayChange.some((one) => head.endsWith(`-${one}`))) continue;
        // A record can add a backend for a master that is not a member yet.
        if (head.startsWith(`backend node-${record.master}-http`)) continue;
        expect(head).toMatch(/^(frontend front|backend backend|backend https?)-[A-Za-z0-9_.:-]+$/);
        for (const [, first, last = first] of binds(text))
          for (const [, theirs] of taken)
            expect(Number(theirs) >= Number(first) && Number(theirs) <= Number(last)).toBe(false);
      }

      // The domain map: compare the entries of other apps.
      for (const [host, backend] of base.map)
        if (!mayChange.some((one) => host.startsWith(`${one}.`))) expect(live.map.get(host)).toBe(backend);

      // A swarm key may lose only a claim that the app really uses.
      for (const { error } of lost) {
        const claims = [
          ...error.matchAll(
            /(domain|port|frontend|backend) (\S+), which is already used by (\S+?)(?:;|\.$)/g,
          ),
        ];
        expect(claims).not.toEqual([]);
        for (const [, kind = '', value = '', owner] of claims) {
          expect(owner).toBe(app);
          if (kind === 'domain') expect(live.map.get(value)).toMatch(/^node-/);
          else if (maintenance) continue;
          else if (kind !== 'port') expect([...is.keys()]).toContain(`${kind} ${value}`);
          else {
            const theirs = [...is].filter(([head]) => !was.has(head) || head.endsWith(`-${name}`));
            const open = theirs.flatMap(([, text]) => binds(text));
            expect(
              open.some(([, first, last = first]) => +value >= Number(first) && +value <= Number(last)),
            ).toBe(true);
          }
        }
      }
    }),
    { numRuns: 1_000 },
  );
}, 120_000);

it("does not give another app's host to an app that adds the host while it moves", async () => {
  const [app, host] = ['alpha_master.11111', 'gamma.example.com'];
  const { live, apply } = node();
  await apply(apps);
  const moved = { ...apps.get(app), master: 'n2', ip: '192.0.2.8', domains: ['alpha.example.com', host] };
  await apply(new Map(apps).set(app, moved));
  expect(live.map.get('alpha.example.com')).toBe('node-n2');
  expect(live.map.get(host)).toBe('node-n1');
});
