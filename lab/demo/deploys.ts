import { up } from '../lab.ts';
import { copyExample, replaceInFile, WORKSTATION } from './source.ts';
import { covey, coveyIn, expect, log, queryJson, requestVia, runStep, SITE, waitForSite } from './steps.ts';

/** The demo's guest book app: its source directory and its state so far. */
export interface GuestBook {
  /** The name of the app, which `covey up` derives from the directory. */
  name: string;
  /** The compose project's directory on the workstation. */
  directory: string;
  /** Every note that the app has acknowledged. */
  notes: string[];
}

const coveyUp = ({ directory }: GuestBook, ...flags: string[]) =>
  coveyIn(WORKSTATION, directory, 'up', ...flags);

const editCode = ({ directory }: GuestBook, from: string, to: string) =>
  replaceInFile(`${directory}/web/guestbook.py`, from, to);

/** Posts a note to the guest book through a node. Returns a line for the demo's output. */
export async function postNote(node: string, book: GuestBook, text: string): Promise<string> {
  const page = await requestVia(node, '/notes', { text });
  expect(page.status === 201, 'the note to be saved', page);
  book.notes.push(text);
  return `POST https://${SITE}/notes through ${node}: ${page.status} ${page.body.trim()}`;
}

/** Checks that the page served through a node contains all the notes. */
export async function expectNotes(node: string, notes: readonly string[]): Promise<void> {
  const page = await requestVia(node, '/');
  const hasAllNotes = notes.every((note) => page.body.includes(note));
  expect(page.status === 200 && hasAllNotes, `all notes in the response from ${node}`, page);
}

/**
 * Runs the first half of the demo: deploy an app, write to it, redeploy it, and try to deploy a
 * broken release.
 */
export async function runDeploySteps(book: GuestBook): Promise<void> {
  await runStep(
    'Start three machines, each with its own Docker Engine, Consul, HAProxy, Caddy and volume store',
    async () => {
      const machines = await up(3, { log: (line) => log(`   ${line}`) });
      return machines.map((machine) => `${machine.name} ${machine.address}`).join(', ');
    },
  );

  await runStep('Deploy an ordinary compose project: a web app with PostgreSQL in ./data', async () => {
    await destroyEarlierDemoApps();
    await copyExample(book.directory);
    // covey would choose the nodes, but the following steps depend on them.
    const nodes = ['--master', 'node1', '--replica', 'node2'];
    const { exitCode } = await coveyUp(
      book,
      '--domain',
      SITE,
      '--generate',
      'DB_PASSWORD',
      ...nodes,
      '--yes',
    );
    expect(exitCode === 0, 'the deploy to succeed');
    await waitForSite('node3');
    return `https://${SITE} runs on node1, and its database is replicated to node2`;
  });

  await runStep('Write a note to the guest book through node3', () =>
    postNote('node3', book, `Hello from node3 at ${new Date().toISOString()}`),
  );

  await runStep('Change the code and run `covey up` again', async () => {
    await editCode(book, 'TITLE = "Guest book"', 'TITLE = "Golden book"');
    const { exitCode } = await coveyUp(book);
    expect(exitCode === 0, 'the second deploy to succeed');
    return 'The new release runs on node1. covey kept a snapshot of the data.';
  });

  await runStep('Read the note through node2', async () => {
    await expectNotes('node2', book.notes);
    const page = await requestVia('node2', '/');
    expect(page.body.includes('Golden book'), 'a response from the new release', page);
    return `GET https://${SITE}/ through node2: 200, with the new title and the old note`;
  });

  await runStep('Try to deploy a release that stores a note and then crashes', async () => {
    const before = await appListing();
    const note = 'Stored by the broken release';
    const good = 'query(SCHEMA)';
    const broken = `query("INSERT INTO notes (text) VALUES (%s)", "${note}"); sys.exit("This release is broken.")`;
    await editCode(book, good, broken);
    const { exitCode } = await coveyUp(book);
    expect(exitCode !== 0, 'the broken deploy to fail');
    expect((await appListing()) === before, "the app's record to be unchanged");
    book.notes.push(note);
    await expectNotes('node2', book.notes);
    await editCode(book, broken, good);
    return `The deploy failed with exit status ${exitCode}. The previous release runs again, and has that note. An undo keeps what a service may have confirmed.`;
  });
}

/** Returns `covey app list` as JSON, without the sizes, which change with each measurement. */
const appListing = async (): Promise<string> =>
  JSON.stringify(await queryJson('node1', 'app', 'list'), (key, value) =>
    key === 'size' ? undefined : value,
  );

async function destroyEarlierDemoApps(): Promise<void> {
  const { apps = [] } =
    (await queryJson<{ apps?: { repo: string; branch: string; urls: string[] }[] }>(
      'node1',
      'app',
      'list',
    )) ?? {};
  for (const app of apps.filter(({ urls }) => urls.some((url) => url.includes(SITE)))) {
    const { exitCode } = await covey('node1', 'app', 'destroy', app.repo, app.branch, '--yes');
    expect(exitCode === 0, 'to destroy the app of an earlier demo');
  }
}
