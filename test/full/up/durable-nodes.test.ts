// A service that runs on every node has durable writes, and stores them through a port of the master.
import { expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { readLog } from '../../e2e/container-log.ts';
import { eventually, must, NODES, requestVia, rootCertificate } from '../../e2e/support.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'spread';
const HOST = 'spread.up.lab';
const NEWEST_REPLICA = `cat "$(ls -d /var/lib/buttervolume/snapshots/${APP}_data@* | tail -n 1)/notes"`;

const composeFile = (master: string) => `services:
  web:
    build: .
    labels: { covey.nodes: all }
    environment: { STORE: "${master}:9417" }
  store:
    build: .
    ports: ["9417:8000"]
    environment: { UNSYNCED: "1" }
    volumes: ["data:/data"]
volumes: { data: }
`;

const project = useProject(APP);

it('confirms a write that any node has served only after the slave has it', async () => {
  const compose = composeFile(await lab.address('node1'));
  const dockerfile = NOTES_DOCKERFILE.replace('VOLUME /state\n', '');
  await project.write({ 'compose.yaml': compose, Dockerfile: dockerfile, release: '1\n' }, NOTES_TEMPLATE);
  await project.covey('up', '--domain', `${HOST}=web:8000`, '--durable', ...ON_NODES);
  await eventually(
    async () => JSON.parse((await project.attempt('status', '--json')).stdout).risks,
    (risks) => risks.some(({ app, durability }) => app === APP && durability === 'active'),
    120_000,
  );
  const request = {
    host: HOST,
    path: '/notes',
    ca: (await Promise.all(NODES.map(rootCertificate))).join('\n'),
  };
  const servedOn = (node: string) => readLog(node, { container: 'covey-caddy' });
  for (let round = 0; round < 5; round++)
    for (const node of NODES) {
      const text = `${node}row${round}`;
      const { status } = await requestVia(node, { ...request, form: { text } });
      expect([status, await must('node2', 'sh', '-c', NEWEST_REPLICA)]).toEqual([
        201,
        expect.stringContaining(text),
      ]);
    }
  for (const node of NODES) expect(await servedOn(node), node).toMatch(new RegExp(`"POST","host":"${HOST}"`));
});
