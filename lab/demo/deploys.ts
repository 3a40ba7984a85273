import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { publish, up } from '../lab.ts';
import { covey, expect, log, queryJson, requestVia, runStep, SITE } from './steps.ts';

/** The demo's guest book app: its source directory and its state so far. */
export interface GuestBook {
  source: string;
  name: string;
  /** The repository URL that the machines use. */
  repo: string;
  /** Every note that the app has acknowledged. */
  notes: string[];
}

/** Runs `covey deploy` for the guest book on the node `from`. */
export const deploy = (from: string, { repo }: GuestBook, master: string, ...extraArgs: string[]) =>
  covey(from, 'deploy', repo, 'master', '--master', master, ...extraArgs);

/** Posts a note to the guest book through a node. Returns a line for the demo's output. */
export async function postNote(node: string, book: GuestBook, text: string): Promise<string> {
  const page = await requestVia(node, '/notes', { text });
  expect(page.status === 201, 'the note to be saved', page);
  book.notes.push(text);
  return `POST http://${SITE}/notes through ${node}: ${page.status} ${page.body.trim()}`;
}

/** Checks that the page served through a node contains all the notes. */
export async function expectNotes(node: string, notes: readonly string[]): Promise<void> {
  const page = await requestVia(node, '/');
  const hasAllNotes = notes.every((note) => page.body.includes(note));
  expect(page.status === 200 && hasAllNotes, `all notes in the response from ${node}`, page);
}

async function replaceInFile(book: GuestBook, file: string, from: string, to: string): Promise<void> {
  const path = join(book.source, file);
  const text = await readFile(path, 'utf8');
  expect(text.includes(from), `"${from}" in ${file}`);
  await writeFile(path, text.replace(from, to));
}

/**
 * Runs the first half of the demo: deploy an app, write to it, redeploy it, and try to deploy a
 * broken commit.
 */
export async function runDeploySteps(book: GuestBook): Promise<void> {
  await runStep(
    'Start three machines, each with its own Docker Engine, Consul, HAProxy, Caddy and volume store',
    async () => {
      const machines = await up(3, { log: (line) => log(`   ${line}`) });
      return machines.map((machine) => `${machine.name} ${machine.address}`).join(', ');
    },
  );

  await runStep('Deploy a web app with PostgreSQL from git to node1, with node2 as its slave', async () => {
    await destroyEarlierDemoApps();
    book.repo = (await publish(book.source, book.name, 'master')).http;
    const { exitCode } = await deploy('node1', book, 'node1', '--slave', 'node2');
    expect(exitCode === 0, 'the deploy to succeed');
    return `${book.repo} runs on node1`;
  });

  await runStep('Write a note to the guest book through node3', () =>
    postNote('node3', book, `Hello from node3 at ${new Date().toISOString()}`),
  );

  await runStep('Deploy a new commit through node3', async () => {
    await replaceInFile(book, 'web/guestbook.py', 'TITLE = "Guest book"', 'TITLE = "Golden book"');
    await publish(book.source, book.name, 'master');
    const { exitCode } = await deploy('node3', book, 'node1', '--slave', 'node2');
    expect(exitCode === 0, 'the second deploy to succeed');
    return 'The new release runs on node1. covey kept a snapshot of the data.';
  });

  await runStep('Read the note through node2', async () => {
    await expectNotes('node2', book.notes);
    const page = await requestVia('node2', '/');
    expect(page.body.includes('Golden book'), 'a response from the new release', page);
    return `GET http://${SITE}/ through node2: 200, with the new title and the old note`;
  });

  await runStep('Try to deploy a broken commit', async () => {
    const before = await queryJson('node1', 'apps');
    const [good, broken] = ['import json', 'import json_that_does_not_exist'] as const;
    await replaceInFile(book, 'web/guestbook.py', good, broken);
    await publish(book.source, book.name, 'master');
    const { exitCode } = await deploy('node2', book, 'node1', '--slave', 'node2');
    expect(exitCode !== 0, 'the broken deploy to fail');
    expect(
      JSON.stringify(await queryJson('node1', 'apps')) === JSON.stringify(before),
      "the app's record to be unchanged",
    );
    await expectNotes('node2', book.notes);
    await replaceInFile(book, 'web/guestbook.py', broken, good);
    await publish(book.source, book.name, 'master');
    return `The deploy failed with exit status ${exitCode}. The previous release still runs, with its data.`;
  });
}

async function destroyEarlierDemoApps(): Promise<void> {
  const { apps = [] } =
    (await queryJson<{ apps?: { repo: string; branch: string; urls: string[] }[] }>('node1', 'apps')) ?? {};
  for (const app of apps.filter(({ urls }) => urls.some((url) => url.includes(SITE)))) {
    const { exitCode } = await covey('node1', 'destroy', app.repo, app.branch, '--yes');
    expect(exitCode === 0, 'to destroy the app of an earlier demo');
  }
}
