// Several instances of one directory, and the settings that tell them apart. The tests run in order.

import { chmod } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { must, NODES, record } from '../../e2e/support.ts';
import {
  createLaptop,
  fetchPage,
  type Laptop,
  postForm,
  removeApp,
  suggestionIn,
} from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE, notesCompose } from '../../e2e/up/notes-project.ts';
import { ON_NODES } from './use-project.ts';

const APPS = ['shop', 'shop-staging', 'from-git'];
let laptop: Laptop;

const inContainer = (app: string, script: string) =>
  must('node3', 'covey', 'exec', app, '--', 'sh', '-c', script);

async function removeAll(): Promise<void> {
  for (const app of APPS) await removeApp(app);
  await must('node1', 'covey', 'domain', 'base', '--remove');
}

beforeAll(async () => {
  laptop = await createLaptop();
  await removeAll();
  const files = { 'compose.yaml': notesCompose('["80:8000", "9321:8000"]'), release: 'shop\n' };
  await laptop.write('shop', files, NOTES_TEMPLATE);
});
afterAll(async () => {
  await removeAll();
  await laptop.remove();
});

describe('two instances of one directory', () => {
  it('stops at a variable without a value, and creates nothing', async () => {
    const { exitCode, all } = await laptop.attempt('shop', ['up', '--domain', 'shop.up.lab', '--yes']);
    expect(all).toContain('PASSWORD');
    expect(exitCode).not.toBe(0);
    expect(await record('shop')).toBeUndefined();
  });

  it('share a node, and the second gets a name under the base domain', async () => {
    const options = ['--generate', 'PASSWORD', ...ON_NODES];
    await laptop.covey('shop', 'up', '--domain', 'shop.up.lab', ...options);
    await must('node1', 'covey', 'domain', 'base', 'base.lab');
    await laptop.write('shop', { release: 'staging\n' });
    await laptop.covey('shop', 'up', '--name', 'shop-staging', '--unpublish', '9321', ...options);
    // This waits for the certificates.
    for (const host of ['shop.up.lab', 'shop-staging.base.lab']) await fetchPage('node3', host, '/release');
    await postForm('shop.up.lab', '/notes', 'live');
    await postForm('shop-staging.base.lab', '/notes', 'staging');
    expect(await fetchPage('node2', 'shop.up.lab', '/notes')).toBe('text=live\n');
    expect(await fetchPage('node2', 'shop-staging.base.lab', '/notes')).toBe('text=staging\n');
  });

  it('rejects a domain that another app has', async () => {
    const before = await record('shop-staging');
    const { exitCode, all } = await laptop.attempt('shop', ['domain', 'add', 'shop-staging', 'shop.up.lab']);
    expect(all).toContain('shop.up.lab');
    expect(all).toContain('Choose another `--domain`');
    expect(exitCode).not.toBe(0);
    expect(await record('shop-staging')).toEqual(before);
  });

  it('changes a variable of one instance, and leaves the release of the other in place', async () => {
    await laptop.covey('shop', 'env', 'set', 'shop', 'PASSWORD=set by $name');
    expect(await inContainer('shop', 'echo "$DATABASE_URL"')).toBe(
      'postgres://notes:set by $name@db/notes\n',
    );
    expect(await laptop.covey('shop', 'env', 'list', 'shop')).not.toContain('set by $name');
    const { deploy_id: id } = (await record('shop-staging')) ?? {};
    expect(await must('node1', 'ls', '/deploy')).toContain(String(id));
  });

  it('runs update.sh before the start with `--update`', async () => {
    await laptop.write('shop', { release: 'shop\n', 'update.sh': '#!/bin/sh\necho the schema is current\n' });
    await chmod(join(laptop.pathOf('shop'), 'update.sh'), 0o755);
    expect(await laptop.covey('shop', 'up', '--update', '--verbose')).toContain('the schema is current');
    expect(await inContainer('shop', 'echo "$DATABASE_URL"')).toContain('set by $name');
  });

  it('serves a wildcard host', async () => {
    await laptop.covey('shop', 'domain', 'add', 'shop', '*.customers.up.lab');
    for (const node of NODES)
      expect(await fetchPage(node, `${node}.customers.up.lab`, '/release')).toBe('shop\n');
  });

  it('serves two apps on one host by path from different nodes', async () => {
    await laptop.covey('shop', 'move', 'shop-staging', '--to', 'node3');
    await laptop.covey('shop', 'domain', 'add', 'shop-staging', 'shop.up.lab/release');
    for (const node of NODES) {
      expect(await fetchPage(node, 'shop.up.lab', '/release')).toBe('staging\n');
      expect(await fetchPage(node, 'shop.up.lab', '/notes')).toBe('text=live\n');
    }
  });
});

describe('a git repository', () => {
  it('is deployed from a subdirectory, with a TCP port on every node, and gets the suggested domain', async () => {
    const files = {
      'deploy/compose.yaml': `services:
  web:
    build: ..
    ports: ["9322:8000"]
    volumes: ["./data:/data"]
`,
      'deploy/data/notes': 'committed\n',
    };
    await laptop.write('from-git', files, NOTES_TEMPLATE);
    const { http } = await lab.publish(laptop.pathOf('from-git'), 'up-source', 'master');
    await must('node1', 'covey', 'domain', 'base', '--remove');
    const source = [http, '--branch', 'master', '--path', 'deploy'];
    const output = await laptop.covey('.', 'up', ...source, '--name', 'from-git', '--yes');
    for (const node of NODES) {
      const response = await fetch(`http://${await lab.address(node)}:9322/notes`);
      expect(await response.text()).toBe('committed\n');
    }
    await laptop.paste(suggestionIn(output, 'domain add').replace('HOST', 'from-git.up.lab=web:8000'));
    expect(await fetchPage('node3', 'from-git.up.lab', '/notes')).toBe('committed\n');
  });
});
