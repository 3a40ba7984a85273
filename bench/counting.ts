// What it costs a node to count the requests of its sites: `npm run bench:counting`, as root, with
// Docker. Prints a table; docs/design/benchmarks.md says what stands in it.
import { readFile } from 'node:fs/promises';
import { run } from '../lab/run.ts';
import { makeEngine } from '../src/docker/engine.ts';
import { createLogger } from '../src/lib/logger.ts';
import { createTraffic } from '../src/peer/proxies/traffic.ts';
import { markdown } from './markdown.ts';

const APP = 'shop_main.11111';
const ROUNDS = 30;
/** As many as are remembered at most. */
const SITES = 2_000;
const { signal } = new AbortController();
const engine = makeEngine();

/** A line as Caddy writes it for a browser: 1.2 KB. */
const line = (host: string) =>
  JSON.stringify({
    level: 'info',
    ts: 1,
    logger: `http.log.access.${APP}`,
    msg: 'handled request',
    request: { method: 'GET', host, uri: '/', headers: { Cookie: ['x'.repeat(900)] } },

    bytes_read: 0,
    duration: 0.01,
    size: 5_000,
    status: 200,
    resp_headers: { 'Content-Type': ['text/html'] },
  });

/** Milliseconds of a processor that this process and Docker have had. */
async function used(): Promise<{ peer: number; docker: number }> {
  const { user, system } = process.cpuUsage();
  const pid = (await readFile('/var/run/docker.pid', 'utf8')).trim();
  const fields = (await readFile(`/proc/${pid}/stat`, 'utf8')).split(') ')[1]?.split(' ') ?? [];
  return { peer: (user + system) / 1_000, docker: (Number(fields[11]) + Number(fields[12])) * 10 };
}

/** Bytes that this process holds, once what nobody needs is gone, and what that had held. */
function held(): number {
  for (let times = 0; times < 3; times += 1) globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** Of a look, on average. @param before what is asked of the sites until then */
async function measure(what: string, before: () => Promise<unknown>): Promise<string[]> {
  const sums = { peer: 0, docker: 0 };
  for (let round = 0; round < ROUNDS; round += 1) {
    await before();
    const from = await used();
    await traffic.look(signal);
    const to = await used();
    sums.peer += to.peer - from.peer;
    sums.docker += to.docker - from.docker;
  }
  return [what, ...[sums.peer, sums.docker].map((each) => `${(each / ROUNDS).toFixed(0)} ms`)];
}

const name = `covey-bench-counting-${process.pid}`;
const logs = ['--log-driver', 'json-file', '--log-opt', 'max-size=10m', '--log-opt', 'max-file=3'];
await run(['docker', 'run', '--detach', '--name', name, ...logs, 'node:24-trixie-slim', 'sleep', '3600']);
const write = (lines: readonly string[]) =>
  run(['docker', 'exec', '--interactive', name, 'sh', '-c', 'cat >/proc/1/fd/1'], {
    input: `${lines.join('\n')}\n`,
  });
const container = await engine.container(name);
const traffic = createTraffic({ caddy: () => container, engine, logger: createLogger({ level: 'warn' }) });
try {
  const many = Array.from({ length: 2_000 }, () => line('shop.example.com'));
  const busy = await measure('100 requests a second', () => write(many));
  const quiet = await measure('none', async () => undefined);
  const before = held();
  for (let at = 0; at < SITES; at += 500) {
    await write(Array.from({ length: 500 }, (_, index) => line(`s${at + index}.example.com`)));
    await traffic.look(signal);
  }
  const perSite = (held() - before) / SITES / 1024;
  process.stdout.write(`${markdown(['asked of the sites', 'peer', 'Docker'], [busy, quiet])}\n\n`);
  process.stdout.write(`${traffic.of(APP).sites.length} sites, ${perSite.toFixed(1)} KB each\n`);
} finally {
  await run(['docker', 'rm', '--force', name]);
}
