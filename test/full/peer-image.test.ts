// Docker builds the peer of the last commit from a repository URL, as the installation guide describes.
import { afterAll, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { withPeerImage } from '../../lab/past-peer.ts';
import { loadPeerImage } from '../../lab/peer-image.ts';
import { names } from '../../lab/settings.ts';
import { composeUp } from '../../lab/stack.ts';
import { waitForPeer } from '../e2e/peer-settings.ts';
import { deploy, destroy, dropSnapshots, must, publish, requestVia } from '../e2e/support.ts';

const TIMEOUT_MS = 600_000;
const options = { log: (line: string) => process.stderr.write(`lab: ${line}\n`) };

/** Replaces a node's peer with the one that a commit's Dockerfile builds. `lab.reload` reverts this. */
async function installCommit(node: string, commit: string): Promise<void> {
  await withPeerImage(commit, undefined, (image) => loadPeerImage(names.machine(node), image, commit));
  await composeUp(node);
  await waitForPeer(node);
}

afterAll(() => lab.reload(options), TIMEOUT_MS);

it('a peer whose image was built from a repository URL deploys an app', { timeout: TIMEOUT_MS }, async () => {
  const image = () => must('node3', 'docker', 'inspect', '--format', '{{.Image}}', 'covey-peer');
  const before = await image();
  await installCommit('node3', 'HEAD');
  expect(await image()).not.toBe(before);
  const app = await publish('peer-image');
  onTestFinished(() => destroy(app.http).then(() => dropSnapshots(app)), TIMEOUT_MS);
  await deploy('node3', app.http, '--master', 'node3', '--replica', 'node1');
  expect((await requestVia('node1', { host: 'peer-image.lab', path: '/release' })).body).toBe('one\n');
});
