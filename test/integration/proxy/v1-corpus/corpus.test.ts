/**
 * Compares how covey and Caddy 1.0.5 serve version 1 CADDYFILEs. `cases` contains the files and the
 * requests, and `answers.jsonl` the recorded responses of Caddy 1.0.5. `answers.ts` records them
 * again. If COVEY_CADDY1 is the path of a Caddy 1 executable, its responses are also compared with
 * the recorded ones.
 */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { renderCaddy } from '../../../../src/render/caddy.ts';
import { readCaddyfile } from '../../../../src/render/caddyfile/app.ts';
import { renderHaproxy } from '../../../../src/render/haproxy/config.ts';
import { type Node, startNode } from '../support.ts';
import { runOnCaddy1 } from './caddy1.ts';
import {
  expandPlaceholders,
  type Placeholders,
  readCorpus,
  readResponses,
  siteDir,
  visitAll,
} from './corpus.ts';
import { differences } from './differences.ts';
import { startUpstreams } from './upstreams.ts';

const signal = AbortSignal.timeout(900_000);
const cases = await readCorpus();
const served = cases.filter(({ refused }) => refused === undefined);
const recorded = await readResponses();
const binary = process.env.COVEY_CADDY1;

it.each(cases.filter(({ refused }) => refused !== undefined))('rejects $name', ({ caddyfile, refused }) => {
  expect(() => readCaddyfile(caddyfile)).toThrow(refused);
});

it('has a recorded response for each request', () => {
  const visits = (all: readonly (readonly [string, readonly string[]])[]) => Object.fromEntries(all);
  expect(visits(Object.entries(recorded).map(([name, responses]) => [name, Object.keys(responses)]))).toEqual(
    visits(served.map((each) => [each.name, each.visits])),
  );
});

if (binary !== undefined) {
  it('the recorded responses match those of Caddy 1', async () => {
    expect(await runOnCaddy1(binary, served)).toEqual(recorded);
  });
}

describe('covey responds like Caddy 1, apart from the documented differences', () => {
  let node: Node;
  let upstreams: Awaited<ReturnType<typeof startUpstreams>>;
  let port: number;
  let names: Placeholders;

  beforeAll(async () => {
    node = await startNode();
    upstreams = await startUpstreams();
    await cp(siteDir, join(node.pages, 'site'), { recursive: true });
    names = upstreams.names;
    const apps = served.map(({ name, caddyfile }) => ({
      name: name.replace(/:.*/, ''),
      master: 'n1',
      caddyfile: expandPlaceholders(caddyfile, names),
      maintenance: false,
    }));
    const config = renderHaproxy({ node: 'n1', members: [{ name: 'n1', address: '192.0.2.7' }], apps: [] });
    await node.haproxy.apply({ config, map: new Map(served.map(({ host }) => [host, 'node-n1'])) }, signal);
    await node.caddy.load(renderCaddy({ node: 'n1', apps, settings: { internalCa: true } }), signal);
    port = await node.port(80);
  });
  afterAll(async () => {
    upstreams?.close();
    await node?.dispose();
  });

  it.each(served)('$name', async (each) => {
    const now = await visitAll(each, port, names);
    const before = Object.entries(recorded[each.name] ?? {});
    const compared = before.map(([visit, response]) => [visit, differences(response, now[visit])] as const);
    const differing = compared.filter(([, found]) => found.length > 0);
    const expected = differing.filter(([visit]) => each.differs.includes(visit));
    expect(Object.fromEntries(differing)).toEqual(Object.fromEntries(expected));
    expect(expected.map(([visit]) => visit)).toEqual(each.differs);
  });
});
