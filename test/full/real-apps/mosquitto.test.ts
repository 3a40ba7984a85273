// Mosquitto has no domain. Its clients keep their connections to a published port open.
import { expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { suggestionIn } from '../../e2e/up/laptop.ts';
import { GATEWAY } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { mosquittoClient } from '../../real-apps/mosquitto/client.ts';
import { connectMqtt } from '../../real-apps/mosquitto/mqtt.ts';

const APP = 'broker';
const CONFIG = 'config/mosquitto.conf';
/** Causes a warning that applies to every release. */
const OVERRIDE = 'services: {mqtt: {deploy: {placement: {constraints: [node.role == manager]}}}}\n';
const WARNING = 'only takes effect in Docker Swarm';
const broker = useDeployment('mosquitto', APP);
const { covey } = broker;
let client: ReturnType<typeof mosquittoClient>;

it("serves MQTT through another node, and does not call the broker's ports database ports", async () => {
  await broker.laptop.write(APP, { 'compose.override.yaml': OVERRIDE });
  const output = await covey('up', ...FIRST_PLACEMENT);
  client = mosquittoClient(await lab.address(GATEWAY));
  broker.connect(client);
  await broker.traffic.write();
  expect(await broker.traffic.audit()).toMatchObject([{ isStored: true }]);
  expect(output).not.toContain('database');
  expect(output).toContain(WARNING);
});

it('closes no connection and repeats no warning in a deploy that leaves the broker unchanged', async () => {
  await broker.laptop.write(APP, { 'NOTES.md': 'The second release.\n' });
  let output = '';
  await broker.expectNoFailedRequest('change of another file', async () => {
    output = await covey('up');
  });
  expect(output).not.toContain('Local changes');
  expect(output).not.toContain(WARNING);
  expect(client.reconnects()).toBe(0);
});

it('applies an edit in ./config with the command in the note', async () => {
  const connectAnonymously = async () =>
    (await connectMqtt(await lab.address(GATEWAY), undefined, AbortSignal.timeout(10_000))).close();
  await expect(connectAnonymously()).rejects.toThrow('return code 5');
  const config = await broker.readProjectFile(CONFIG);
  await broker.laptop.write(APP, {
    [CONFIG]: config.replace('allow_anonymous false', 'allow_anonymous true'),
  });
  const note = await covey('up');
  await broker.laptop.paste(
    `cd ${APP} && ${suggestionIn(note, 'mosquitto.conf')} && ${suggestionIn(note, 'restart')}`,
  );
  await connectAnonymously();
  expect(await covey('up', '--plan')).not.toContain('Local changes');
});

it('lists the accepted warning in `up --plan`, but not in the plan of a move or a rollback', async () => {
  expect(await covey('up', '--plan')).toContain(WARNING);
  expect(await covey('move', APP, '--to', 'node2', '--plan', '--wait')).not.toContain(WARNING);
  expect(await covey('rollback', APP, '--plan', '--wait')).not.toContain(WARNING);
});

it('serves a client that reconnects at once during a move, with all of its messages', async () => {
  await broker.expectNoFailedRequest('move', () => covey('move', APP, '--to', 'node2', '--wait'));
});
