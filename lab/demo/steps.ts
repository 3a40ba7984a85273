import { setTimeout as pause } from 'node:timers/promises';
import { CoveyError } from '../../src/lib/errors.ts';
import { type Page, requestSite } from '../http-client.ts';
import { address, exec } from '../lab.ts';

export const SITE = 'guestbook.lab';

export const log = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

/** The finished steps, for the summary. */
const finishedSteps: { description: string; seconds: number; outcome: string }[] = [];

/** Runs one step of the demo, and records its outcome for the summary. */
export async function runStep(description: string, work: () => Promise<string>): Promise<void> {
  log(`\n== ${description}`);
  const startedAt = performance.now();
  const outcome = await work();
  finishedSteps.push({ description, seconds: (performance.now() - startedAt) / 1000, outcome });
  log(`   ${outcome}`);
}

export function expect(condition: boolean, description: string, page?: Page): void {
  if (condition) return;
  const got = page ? `, but got ${page.status} ${page.body.slice(0, 200)}` : '';
  throw new CoveyError('failed', `The demo expected ${description}${got}.`);
}

/** Runs `covey` on a node and prints each line of its output as it arrives. */
export const covey = (node: string, ...args: string[]) => coveyIn(node, '/', ...args);

/** Like `covey`, but runs the command in a directory of the node. */
export async function coveyIn(
  node: string,
  directory: string,
  ...args: string[]
): Promise<{ exitCode: number; output: string }> {
  log(`   ${node}$ covey ${args.join(' ')}`);
  const lines: string[] = [];
  const { exitCode } = await exec(node, ['env', '--chdir', directory, 'covey', ...args], {
    onLine: (line) => {
      lines.push(line);
      log(`     ${line}`);
    },
  });
  return { exitCode, output: lines.join('\n') };
}

/**
 * Runs `covey --json` on a node without printing. Returns undefined if the node does not respond.
 */
export async function queryJson<T>(node: string, ...args: string[]): Promise<T | undefined> {
  const { exitCode, stdout } = await exec(node, ['covey', ...args, '--json']);
  // Exit status 1 means that the node responded and reports a problem, possibly of another app.
  return exitCode === 0 || exitCode === 1 ? (JSON.parse(stdout) as T) : undefined;
}

/** The root certificate of the cluster's internal CA, which signs the site's certificate. */
let rootCertificate: Promise<string> | undefined;

/** A new cluster publishes its root certificate a moment after it has started. */
async function fetchRootCertificate(node: string): Promise<string> {
  const { stdout } = await until(
    "the cluster's root certificate",
    () => exec(node, ['env', '--chdir', '/root', 'covey', 'cluster', 'ca', 'root']),
    ({ exitCode }) => exitCode === 0,
  );
  return stdout;
}

/** Sends an HTTPS request to the guest book through a machine. */
export async function requestVia(node: string, path: string, form?: Record<string, string>): Promise<Page> {
  rootCertificate ??= fetchRootCertificate(node);
  const ca = await rootCertificate;
  return requestSite({ via: await address(node), host: SITE, path, ca, ...(form && { form }) });
}

/** Waits until the guest book responds through a machine. Its certificate may not be issued yet. */
export async function waitForSite(node: string): Promise<void> {
  await until(
    `a response from https://${SITE} through ${node}`,
    () => requestVia(node, '/health').then(({ status }) => status, String),
    (result) => result === 200,
  );
}

/** Polls until the result satisfies the condition, and returns that result. */
export async function until<T>(
  description: string,
  poll: () => Promise<T>,
  satisfies: (result: T) => boolean,
  seconds = 120,
): Promise<T> {
  const deadline = Date.now() + seconds * 1000;
  for (;;) {
    const result = await poll();
    if (satisfies(result)) return result;
    expect(
      Date.now() < deadline,
      `${description} within ${seconds} s (last result: ${JSON.stringify(result)})`,
    );
    await pause(200);
  }
}

/**
 * Sends requests through a machine continuously. The returned function stops them and returns the
 * longest time without a successful response, in seconds.
 */
export function measureLongestWait(node: string): () => Promise<number> {
  let isRunning = true;
  let longest = 0;
  const finished = (async () => {
    for (let last = performance.now(); isRunning; await pause(50)) {
      // A failed request is part of the wait being measured.
      const page = await requestVia(node, '/notes').catch(() => undefined);
      const now = performance.now();
      longest = Math.max(longest, now - last);
      if (page?.status === 200) last = now;
    }
  })();
  return async () => {
    isRunning = false;
    await finished;
    return longest / 1000;
  };
}

export function printSummary({ url, token }: { url: string; token: string }): void {
  log('\nSummary');
  for (const { description, seconds, outcome } of finishedSteps)
    log(`${seconds.toFixed(1).padStart(7)} s  ${description}\n           ${outcome}`);
  log(`
Explore the lab, and remove it with the last command:
  npm run lab -- exec node2 -- covey status
  npm run lab -- exec node3 -- covey volume list
  npm run lab -- exec node1 -- docker ps
  npm run lab -- exec node3 -- curl -sk --connect-to ::127.0.0.1: https://${SITE}/notes
  npm run lab -- exec node1 -- btrfs subvolume list /var/lib/buttervolume
  npm run lab -- down
The web UI is at ${url}. Accept the lab's certificate and sign in with this token:
  ${token}`);
}
