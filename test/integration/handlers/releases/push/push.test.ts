import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { kv } from '../../../../support/consul-fixture.ts';
import { commit, git, startPushCluster, tempDir, usePushing } from './push-nodes.ts';

usePushing();

const eventually = (check: () => Promise<void>) => vi.waitFor(check, { timeout: 60_000, interval: 100 });

describe('covey push', () => {
  it('copies the commits to the master and the slave and deploys them, and a second push needs no options', async () => {
    const { push, on, record, kept: readPushed, deployed, app } = await startPushCluster();
    const first = await commit('services: {}\n', 'docker-compose.yml');
    await writeFile(join(tempDir, 'shop', 'notes'), 'mine');
    const { stdout, stderr, exitCode } = await push('n3', '--master', 'n1', '--replica', 'n2');
    expect([exitCode, stderr]).toEqual([0, '']);
    expect(stdout).toMatch(
      /^warning: Uncommitted changes are not deployed: notes\nPushed [\d.]+ (B|KiB)\. The commits are stored on n3, n[12], n[12]\./,
    );
    expect(deployed).toMatchObject([{ repo: 'covey:shop', branch: 'master', master: 'n1', slave: 'n2' }]);
    await record('n1', 'n2');

    await on('n3').stop();
    const { commit: checkedOut, dir } = await on('n1').checkout();
    expect(checkedOut).toBe(first);
    expect((await readdir(dir)).toSorted()).toEqual(['.git', 'docker-compose.yml']);
    expect(await readFile(join(dir, '.git', 'config'), 'utf8')).not.toContain('url');

    const second = await commit('two');
    const again = await push('n2');
    expect([again.exitCode, again.stderr]).toEqual([0, '']);
    expect(deployed.at(-1)).toMatchObject({ repo: 'covey:shop', branch: 'master', master: '', slave: '' });
    expect(await readPushed()).toMatchObject({ commit: second, by: 'alice', wanted: ['n1', 'n2'] });
    expect((await readPushed())?.nodes.toSorted()).toEqual(['n1', 'n2']);
    expect((await on('n1').checkout()).commit).toBe(second);
    expect(app).toMatch(/^shop_master\.[0-9a-f]{5}$/);
  });

  it('does not overwrite commits that are missing from the local branch without --force', async () => {
    const { push, kept: readPushed } = await startPushCluster();
    const first = await commit('one');
    expect((await push('n1', '--master', 'n1', '--name', 'shop')).exitCode).toBe(0);
    await git('checkout', '--quiet', '--orphan', 'other');
    const other = await commit('other');
    await git('branch', '--force', 'master', other);
    await git('checkout', '--quiet', 'master');
    const rejected = await push('n2', '--master', 'n1');
    expect([rejected.exitCode, rejected.stderr]).toEqual([
      72,
      `covey: Cannot push shop: the cluster has commit ${first}, which the local branch master does not contain.\n` +
        'Merge that commit first, or overwrite it with `--force`. If this is a different app, choose another name with `--name NAME`.',
    ]);
    expect((await readPushed())?.commit).toBe(first);
    expect((await push('n2', '--master', 'n1', '--force')).stderr).toBe('');
    expect((await readPushed())?.commit).toBe(other);
  });
});

describe('pushed commits', () => {
  it('are copied to a new master, and later deleted from nodes that no longer need them', async () => {
    const { push, on, record, kept: readPushed, deployed } = await startPushCluster();
    const tip = await commit('one');
    expect((await push('n3', '--master', 'n1')).exitCode).toBe(0);
    expect(deployed).toHaveLength(1);
    const updatePushed = async (change: object) => {
      const key = (await kv.list('covey/pushed/'))[0]?.key ?? '';
      await kv.put(key, JSON.stringify({ ...(await readPushed()), ...change }));
    };
    await record('n2', null);
    await eventually(async () => expect((await readPushed())?.nodes.toSorted()).toEqual(['n1', 'n2', 'n3']));
    await updatePushed({ at: Date.now() - 2 * 24 * 3_600_000 });
    await eventually(async () => expect((await readPushed())?.nodes).toEqual(['n2']));
    await eventually(async () => expect(await readdir(join(tempDir, 'n3', '.pushed'))).toEqual([]));
    await on('n1').stop();
    await on('n3').stop();
    expect((await on('n2').checkout()).commit).toBe(tip);
  });

  it('must be pushed again if no reachable node has them', async () => {
    const { push, on, app } = await startPushCluster();
    await expect(on('n1').checkout()).rejects.toThrow(
      'Branch master of covey:shop has not been pushed to this cluster.',
    );
    await commit('one');
    expect((await push('n1', '--master', 'n1')).exitCode).toBe(0);
    await on('n1').stop();
    await expect(on('n2').checkout()).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(`Cannot fetch the pushed commits of ${app} from any node. n1: `),
    });
    await commit('two');
    expect((await push('n2', '--master', 'n2')).exitCode).toBe(0);
    expect(await readFile(join((await on('n3').checkout()).dir, 'file'), 'utf8')).toBe('two');
  });

  it.each([
    ['../other', 'The submodule lib has a relative URL, which cannot be resolved for a pushed app.'],
    ['file:///etc', "transport 'file' not allowed"],
  ])("cannot read this node's files through the submodule URL %s", async (url, message) => {
    const { push, on } = await startPushCluster();
    const tip = await commit(`[submodule "lib"]\n\tpath = lib\n\turl = ${url}\n`, '.gitmodules');
    await git('update-index', '--add', '--cacheinfo', `160000,${tip},lib`);
    await git('commit', '--quiet', '--message', 'lib');
    expect(await push('n1', '--master', 'n1')).toMatchObject({ exitCode: 0, stderr: '' });
    await expect(on('n1').checkout()).rejects.toThrow(message);
  });
});
