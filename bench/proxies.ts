// Measures HTTPS requests per second through covey's HAProxy and Caddy, through Caddy alone, and
// through kamal-proxy if it is on PATH. Requires root, Docker and h2load (nghttp2-client).
// Usage: `npm run bench:proxies -- [--workloads h1,h2,new] [--rounds N] [--requests N] [--apps N]`
// docs/design/benchmarks.md explains the tables that it prints.
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { ensureDocker } from '../lab/host/engine.ts';
import { ensureImages } from '../lab/host/images.ts';
import { PROXY_WORKLOADS, requireH2load } from './proxies/load.ts';
import { measureProxies } from './proxies/measure.ts';
import { SITE_BODY, SITE_HOST, startSite } from './proxies/site.ts';
import { proxiesTable } from './proxies/table.ts';
import {
  findKamalProxy,
  type ProxyVariant,
  startCaddyVariant,
  startCoveyVariant,
  startKamalVariant,
  startMinimalVariant,
} from './proxies/variants.ts';
import { createCleanup, stopSignal } from './routes/cleanup.ts';
import { waitForResponse } from './routes/http.ts';

const { values } = parseArgs({
  options: {
    workloads: { type: 'string', default: 'h1,h2,new' },
    rounds: { type: 'string', default: '8' },
    requests: { type: 'string', default: '15000' },
    apps: { type: 'string', default: '10' },
  },
});
const upTo = (max: number) => z.coerce.number().int().min(1).max(max);
const options = z
  .object({
    workloads: z.array(z.enum(['h1', 'h2', 'new'])),
    rounds: upTo(100),
    requests: upTo(1_000_000).min(1000),
    apps: upTo(2000),
  })
  .safeParse({ ...values, workloads: values.workloads.split(',') });
if (!options.success) throw new Error(`The options are invalid:\n${z.prettifyError(options.error)}`);
const { workloads, rounds, requests, apps } = options.data;

const print = (text: string) => process.stdout.write(`${text}\n`);

await requireH2load();
await ensureDocker(print);
await ensureImages(print);
const kamalProxy = findKamalProxy();
if (kamalProxy === undefined) print('kamal-proxy is skipped: it is not on PATH.');

const cleanup = createCleanup();
const signal = stopSignal();
try {
  const site = await startSite(cleanup);
  const variants: ProxyVariant[] = [];
  const add = async (variant: ProxyVariant) => {
    await waitForResponse({ address: variant.address, host: SITE_HOST, tls: true }, SITE_BODY, { signal });
    variants.push(variant);
  };
  // covey starts first, because the other variants use its certificate.
  await add(await startCoveyVariant(site, apps, cleanup, signal));
  if (kamalProxy !== undefined) await add(await startKamalVariant(site, kamalProxy, cleanup));
  await add(await startCaddyVariant(site, cleanup));
  await add(await startMinimalVariant(site, cleanup));
  print(`Medians of ${rounds} rounds. Times are CPU per request. covey serves ${apps} apps.`);
  for (const workload of workloads) {
    const results = await measureProxies(site, variants, { workload, rounds, requests }, signal);
    print(`\n${proxiesTable(PROXY_WORKLOADS[workload].title, results)}`);
  }
} finally {
  await cleanup.run();
}
