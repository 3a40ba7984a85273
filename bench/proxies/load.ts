import { execa } from 'execa';
import { SITE_BODY, SITE_HOST } from './site.ts';

/** The kinds of traffic. Each has 64 requests in flight, and sends a `share` of `--requests`. */
export const PROXY_WORKLOADS = {
  h1: { title: 'HTTP/1.1 keep-alive', share: 1, protocol: 'http/1.1', args: ['--h1', '--clients=64'] },
  h2: { title: 'HTTP/2', share: 1, protocol: 'h2', args: ['--clients=8', '--max-concurrent-streams=8'] },
  new: {
    title: 'New connections',
    share: 0.2,
    protocol: 'http/1.1',
    args: ['--h1', '--clients=64', '--header=Connection: close'],
  },
} as const;

export type ProxyWorkload = keyof typeof PROXY_WORKLOADS;

const TIMEOUT_PER_REQUEST_MS = 100;

/** Throws if h2load is not installed. */
export async function requireH2load(): Promise<void> {
  await execa('h2load', ['--version']).catch((cause) => {
    throw new Error('Cannot run h2load. Install it with `apt-get install nghttp2-client`.', { cause });
  });
}

/**
 * Sends `requests` requests to the site, and returns the rate per second. The load is not limited
 * by time, because h2load may never exit if a client reconnects at the end of `--duration`.
 * @throws Error if a request failed, or if the protocol, a status or the size of the bodies is wrong
 */
export async function measureRequestRate(
  address: string,
  workload: ProxyWorkload,
  requests: number,
  signal: AbortSignal,
  site: { host: string; body: string } = { host: SITE_HOST, body: SITE_BODY },
): Promise<number> {
  const { args, protocol } = PROXY_WORKLOADS[workload];
  const { stdout } = await execa(
    'h2load',
    [...args, `--requests=${requests}`, `--connect-to=${address}:443`, `https://${site.host}/`],
    { cancelSignal: signal, timeout: requests * TIMEOUT_PER_REQUEST_MS },
  );
  const expected = [
    `Application protocol: ${protocol}`,
    ` ${requests} succeeded`,
    ` ${requests} 2xx`,
    `(${requests * site.body.length}) data`,
  ];
  const rate = /([\d.]+) req\/s/.exec(stdout)?.[1];
  if (rate === undefined || !expected.every((text) => stdout.includes(text)))
    throw new Error(`The proxy at ${address} did not serve every request correctly:\n${stdout}`);
  return Number(rate);
}
