import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as lab from '../../../lab/lab.ts';
import { identify } from '../../../src/app/identity.ts';
import { covey, type NodeName, type PublishedApp } from '../../e2e/support.ts';
import type { Browser } from '../../real-apps/browser.ts';
import type { SiteAuthor } from '../../real-apps/client.ts';
import { copyExampleWithCaddyfile } from '../../support/caddyfile-examples.ts';

/** An example app from its users' point of view. */
export interface Application extends SiteAuthor {
  /** Its directory under `examples`. */
  name: string;
  /** Matches the final output of its update.sh. */
  updated: RegExp;
  /** Sets up a new site through a node, following the example's README. */
  setUp(site: Browser, node: NodeName, app: PublishedApp, master: NodeName): Promise<void>;
}

/** A path that responds with 410 Gone in the second release. */
export const RETIRED = '/retired';

/** Publishes the example's directory to a branch, configured for this host name. */
export async function publishExample(
  name: string,
  branch: string,
  host: string,
  release: 'first' | 'second' = 'first',
): Promise<PublishedApp> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-example-'));
  try {
    await copyExampleWithCaddyfile(name, directory);
    await edit(join(directory, '.env'), /^SITE=.*$/m, `SITE=${host}`);
    if (release === 'second')
      await edit(
        join(directory, `web/${name}.conf`),
        /^ *DocumentRoot .*$/m,
        `$&\n    Redirect gone ${RETIRED}`,
      );
    const published = await lab.publish(directory, `example-${name}`, branch);
    const identity = identify(published.http, branch);
    return { ...published, name: identity.name, project: identity.project };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

async function edit(path: string, from: RegExp, to: string): Promise<void> {
  const text = await readFile(path, 'utf8');
  if (!from.test(text)) throw new Error(`${path} has nothing like ${from}`);
  await writeFile(path, text.replace(from, to));
}

/** Runs `covey` on node3 and returns its output. Throws if the command fails. */
export async function run(...args: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await covey('node3', ...args);
  if (exitCode !== 0) throw new Error(`covey ${args.join(' ')}: ${exitCode}\n${stdout}${stderr}`);
  return stdout;
}

/** Destroys an app if it exists. */
export async function remove({ http }: PublishedApp, branch: string): Promise<void> {
  const { exitCode, stderr } = await covey('node3', 'app', 'destroy', http, branch, '--yes', '--wait');
  if (exitCode !== 0 && !stderr.includes('There is no app')) throw new Error(`destroy of ${http}: ${stderr}`);
}
