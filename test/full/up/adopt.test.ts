// `covey app adopt` gives settings to an app that `covey app deploy` has created.

import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import {
  composeFile,
  deploy,
  destroy,
  dropSnapshots,
  must,
  type PublishedApp,
  publish,
  record,
} from '../../e2e/support.ts';
import { fetchPage, postForm } from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE } from '../../e2e/up/notes-project.ts';

const HOST = 'adopted.lab';
const MARKERS = '/local/marker /files/marker /scratch/marker /state/marker';
let app: PublishedApp;

const covey = (...args: string[]) => must('node3', 'covey', ...args);
const inContainer = (script: string) => covey('exec', app.name, '--', 'sh', '-c', script);

async function removeAll(): Promise<void> {
  await destroy(app.http);
  await dropSnapshots(app);
}

beforeAll(async () => {
  const mounts = '["data:/data", "local:/local", "./files:/files", "/scratch"]';
  const compose = composeFile(HOST, '    ports: ["9323:8000"]')
    .replace('["data:/data"]', mounts)
    .replace(/^volumes:\n/m, '$&  local:\n');
  app = await publish('adopted', { compose, files: { Dockerfile: NOTES_DOCKERFILE } });
  await removeAll();
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2');
  await fetchPage('node3', HOST, '/release');
  await postForm(HOST, '/notes', 'old');
  await inContainer(`echo old | tee ${MARKERS}`);
});
afterAll(removeAll);

it('an adopted app has the data of every kind of mount in replicated volumes', async () => {
  await covey('app', 'adopt', app.name, '--yes');
  expect((await record(app.name))?.volumes).toHaveLength(5);
  expect(await inContainer(`cat ${MARKERS} /data/notes`)).toBe('old\nold\nold\nold\ntext=old\n');
});

it('the app keeps all of its data if the adoption is rolled back', async () => {
  await covey('rollback', app.name, '--yes');
  expect(await inContainer(`cat ${MARKERS}`)).toBe('old\nold\nold\nold\n');
  expect(await fetchPage('node3', HOST, '/notes')).toBe('text=old\n');
  const published = await fetch(`http://${await lab.address('node1')}:9323/notes`);
  expect(await published.text()).toBe('text=old\n');
});
