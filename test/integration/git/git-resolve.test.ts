import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { describe, expect, it } from 'vitest';
import { createGit } from '../../../src/git/git.ts';
import { commit, git, inWork, repo, useRepo } from './git-repo.ts';

useRepo();

describe('resolve', () => {
  it('prefers a branch to a tag of the same name, and resolves an annotated tag to its commit', async () => {
    const first = await commit('one');
    await inWork('tag', 'light');
    await inWork('tag', '-am', 'notes', 'heavy');
    await inWork('branch', 'feature/x');
    await inWork('tag', 'both');
    const second = await commit('two');
    await inWork('branch', 'both');
    await inWork('push', '-q', '--all', 'origin');
    await inWork('push', '-q', '--tags', 'origin');
    const found = await Promise.all(
      ['master', 'light', 'heavy', 'feature/x', 'both'].map((name) => git.resolve(repo, name)),
    );
    expect(found).toEqual([second, first, first, first, second]);
    // A suffix of a branch name does not match.
    await expect(git.resolve(repo, 'x')).rejects.toMatchObject({
      code: 'not-found',
      message: `${repo} has no branch or tag x.`,
    });
  });

  it('reports an unreachable repository without its password', async () => {
    const closed = createServer();
    closed.listen(0, '127.0.0.1');
    await once(closed, 'listening');
    const { port } = closed.address() as AddressInfo;
    closed.close();
    const failing = git.resolve(`http://me:hunter2@127.0.0.1:${port}/x`, 'master');
    await expect(failing).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.not.stringContaining('hunter2'),
    });
    await expect(git.resolve('file:///no/such/repo', 'master')).rejects.toMatchObject({
      code: 'unavailable',
    });
  });

  it('does not prompt for a password or reveal it if authentication fails', async () => {
    const server = createServer((_, response) => {
      response.writeHead(401, { 'www-authenticate': 'Basic realm="x"' }).end();
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    await expect(git.resolve(`http://me:hunter2@127.0.0.1:${port}/x`, 'master')).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.not.stringContaining('hunter2'),
    });
    server.close();
  });

  it('terminates git and its children on an abort, and fails on a timeout', async () => {
    const unresponsive = createTcpServer();
    unresponsive.listen(0, '127.0.0.1');
    const connected = once(unresponsive, 'connection');
    await once(unresponsive, 'listening');
    const { port } = unresponsive.address() as AddressInfo;
    const controller = new AbortController();
    const resolving = git.resolve(`http://127.0.0.1:${port}/x`, 'master', { signal: controller.signal });
    const [socket] = await connected;
    // git-remote-http has the connection open, so it closes when that process exits.
    const hungUp = once(socket, 'close');
    socket.resume();
    controller.abort();
    await expect(resolving).rejects.toMatchObject({ code: 'cancelled' });
    await hungUp;
    unresponsive.close();

    await expect(
      createGit({ resolveTimeoutMs: 1 }).resolve('http://192.0.2.1/x', 'master'),
    ).rejects.toMatchObject({
      code: 'unavailable',
    });
  });
});
