// The tests run in order, on one app.
import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Laptop, removeApp, suggestionIn } from '../../e2e/up/laptop.ts';
import { createLaptopWith } from '../../real-apps/laptop.ts';
import { publishRetained, readRetained } from '../../real-apps/mosquitto/client.ts';

const APP = 'broker';
const CONFIG = 'config/mosquitto.conf';
const TOPIC = 'cellar/temperature';
/** Causes a warning that applies to every release. */
const OVERRIDE = 'services: {mqtt: {deploy: {placement: {constraints: [node.role == manager]}}}}\n';
const WARNING = 'only takes effect in Docker Swarm';
const WAIT = { timeout: 30_000, interval: 500 };
let laptop: Laptop;

const covey = (...args: string[]) => laptop.covey(APP, ...args);

beforeAll(async () => {
  laptop = await createLaptopWith('mosquitto', APP);
});
afterAll(async () => {
  await removeApp(APP);
  await laptop.remove();
});

it("serves MQTT through another node, and does not call the broker's ports database ports", async () => {
  await laptop.write(APP, { 'compose.override.yaml': OVERRIDE });
  const output = await covey('up', '--master', 'node1', '--slave', 'node2', '--yes');
  expect(output).not.toContain('database');
  expect(output).toContain(WARNING);
  await publishRetained('node3', TOPIC, '12.5');
  expect(await readRetained('node3', TOPIC)).toBe('12.5');
});

it('prints neither the accepted warning nor a note about unchanged data in a later deploy', async () => {
  await laptop.write(APP, { 'NOTES.md': 'The second release.\n' });
  const output = await covey('up');
  expect(output).not.toContain('Local changes');
  expect(output).not.toContain(WARNING);
});

it('keeps a retained message in a move', async () => {
  await publishRetained('node3', TOPIC, '13.0');
  expect(await covey('move', APP, '--to', 'node2')).not.toContain(WARNING);
  expect(await readRetained('node3', TOPIC)).toBe('13.0');
});

it('applies an edit in ./config with the command in the note', async () => {
  const readAnonymously = () => readRetained('node3', TOPIC, { anonymous: true });
  await expect(readAnonymously()).rejects.toThrow('not authorised');
  const config = await readFile(laptop.pathOf(`${APP}/${CONFIG}`), 'utf8');
  await laptop.write(APP, { [CONFIG]: config.replace('allow_anonymous false', 'allow_anonymous true') });
  const note = await covey('up');
  await laptop.paste(
    `cd ${APP} && ${suggestionIn(note, 'mosquitto.conf')} && ${suggestionIn(note, 'restart')}`,
  );
  await expect.poll(readAnonymously, WAIT).toBe('13.0');
  expect(await covey('up', '--plan')).not.toContain('Local changes');
});

it('still lists the accepted warning in `up --plan`', async () => {
  expect(await covey('up', '--plan')).toContain(WARNING);
});
