// Provokes everyday errors, warnings and notices, and pastes the commands that they suggest into a
// shell. The shell is not in the project's directory. The tests run in order, on one app.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { eventually, record } from '../../e2e/support.ts';
import {
  createLaptop,
  fetchPage,
  type Laptop,
  postForm,
  removeApp,
  suggestionIn,
} from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

const APP = 'advice';
const HOST = 'advice.up.lab';
const PORT_WARNING = /warning: Port 5432 .* database port/;
const COMPOSE = `services:
  web:
    build: .
    ports: ["8000:8000", "5432:5432"]
    volumes: ["data:/data"]
    secrets: [key]
volumes:
  data:
secrets:
  key: { external: true }
`;
let laptop: Laptop;

const outputOf = async (...args: string[]) => (await laptop.attempt(APP, args)).all;
const notes = () => fetchPage('node1', HOST, '/notes');

/** Waits until `covey status` suggests a command that contains `word`. */
const statusSuggestion = (word: string) =>
  eventually(async () => suggestionIn(await outputOf('status', '--all'), word), Boolean);

async function cleanUp(): Promise<void> {
  await removeApp(APP);
  await laptop.paste('covey uncordon node3');
}

beforeAll(async () => {
  laptop = await createLaptop();
  await cleanUp();
  const files = { 'compose.yaml': COMPOSE, Dockerfile: NOTES_DOCKERFILE, release: 'one\n' };
  await laptop.write(APP, files, NOTES_TEMPLATE);
});
afterAll(async () => {
  await cleanUp();
  await laptop.paste(`covey secret remove covey://apps/${APP} key --branch covey-up`);
  await laptop.remove();
});

it('the command for a missing secret lets the first deploy succeed, and the next one adds a domain', async () => {
  const up = ['up', '--master', 'node1', '--slave', 'node2', '--yes'];
  // Until the app exists, its name works only in its directory.
  await laptop.paste(`cd ${APP}; ${suggestionIn(await outputOf(...up), 'secret set')}`, 'made-up-key');
  const output = await laptop.covey(APP, ...up);
  expect(output).toMatch(PORT_WARNING);
  const added = await laptop.paste(suggestionIn(output, 'domain add').replace('HOST', `${HOST}=web:8000`));
  expect(added).not.toMatch(PORT_WARNING);
  expect(await fetchPage('node1', HOST, '/release')).toBe('one\n');
});

it('a deploy, a move and a rollback do not repeat the accepted warning, and `up --plan` lists it', async () => {
  await postForm(HOST, '/notes', 'first');
  await laptop.write(APP, { release: 'two\n' });
  expect(await laptop.covey(APP, 'up')).not.toMatch(PORT_WARNING);
  expect(await laptop.covey(APP, 'move', APP, '--to', 'node2')).not.toMatch(PORT_WARNING);
  expect(await laptop.covey(APP, 'rollback', APP, '--plan')).not.toMatch(PORT_WARNING);
  expect(await laptop.covey(APP, 'up', '--plan')).toMatch(PORT_WARNING);
});

it('the command after a rollback brings the discarded writes back', async () => {
  await postForm(HOST, '/notes', 'second');
  const output = await laptop.covey(APP, 'rollback', APP, '--yes');
  expect(await notes()).toBe('text=first\n');
  await laptop.paste(`${suggestionIn(output, 'rollback')} --yes`);
  expect(await notes()).toBe('text=first\ntext=second\n');
});

it("the command after a restore of an unknown snapshot lists the app's snapshots", async () => {
  const output = await outputOf(
    'restore',
    APP,
    '--snapshot',
    `${APP}_data@2020-01-01T00:00:00.000001`,
    '--yes',
  );
  expect(await laptop.paste(suggestionIn(output, 'snapshot list'))).toContain('+before-rollback');
});

it('the commands for a stopped app and for a cordon end those states', async () => {
  await laptop.covey(APP, 'stop', APP);
  await laptop.paste(suggestionIn(await outputOf('restart', APP), 'start'));
  expect((await record(APP))?.stopped).toBeFalsy();
  expect(await notes()).toBe('text=first\ntext=second\n');
  await laptop.covey(APP, 'cordon', 'node3');
  await laptop.paste(await statusSuggestion('uncordon'));
  await eventually(
    () => outputOf('status'),
    (status) => !status.includes('uncordon'),
  );
});

it("the command in the notice about a destroyed app's last state deletes its snapshots", async () => {
  await laptop.covey(APP, 'destroy', APP, '--yes');
  expect(await outputOf('snapshots', APP)).toMatch(/data@\S+@\+removed/);
  await laptop.paste(`${await statusSuggestion(`--volume ${APP}_data`)} --yes`);
  expect(await outputOf('snapshots', APP)).not.toMatch(/data@/);
});
