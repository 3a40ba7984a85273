// An app with a link and durable writes, which exist since format 5. It keeps its notes in the uploaded app.
import { expect, it } from 'vitest';
import { must, record } from '../../e2e/support.ts';
import { fetchPage, postForm } from '../../e2e/up/laptop.ts';
import { type StoredApp, WAIT } from './git-app.ts';
import { notesImageFiles, projectOnNode } from './project.ts';
import { APP as TARGET, HOST as TARGET_HOST } from './uploaded-app.ts';

const APP = 'front';
const HOST = 'front.up.lab';
const COMPOSE = `services:
  web:
    build: .
    ports: ["80:8000"]
    environment:
      STORE: web.${TARGET}.internal:8000
    volumes: ["data:/data"]
volumes:
  data:
`;

const { up, writeProject } = projectOnNode(APP);

async function write(): Promise<void> {
  await writeProject({ 'compose.yaml': COMPOSE, ...(await notesImageFiles()) });
  await up('--domain', HOST, '--master', 'node3', '--replica', 'node2', '--no-failover', '--yes');
  await must('node2', 'covey', 'app', 'link', APP, TARGET, 'web:8000');
  await must('node2', 'covey', 'failover', 'durable', APP, 'strict');
  expect(await fetchPage('node1', HOST, '/notes')).toContain('text=second');
}

async function expectLinkedWrite(text: string): Promise<void> {
  await fetchPage('node3', HOST, '/notes');
  await postForm(HOST, '/notes', text);
  expect(await fetchPage('node1', TARGET_HOST, '/notes')).toContain(`text=${text}\n`);
}

function declareTests(): void {
  it('still has durable writes', async () => {
    const status = () => must('node1', 'covey', 'status');
    await expect.poll(status, WAIT).toMatch(new RegExp(`^${APP} .* durable(?! [(])`, 'm'));
  });

  it("has the identity of its link's target", async () => {
    const links = async () => (await record(APP))?.links;
    await expect
      .poll(links, WAIT)
      .toMatchObject([{ app: TARGET, origin: (await record(TARGET))?.created_at }]);
  });

  it('writes through its link, before and after a move', async () => {
    await expectLinkedWrite('before-move');
    await must('node1', 'covey', 'move', APP, '--to', 'node1');
    await expectLinkedWrite('after-move');
  });
}

export const linkedApp: StoredApp = {
  title: 'an app with a link and durable writes',
  name: () => APP,
  write,
  declareTests,
};
