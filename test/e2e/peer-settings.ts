import { load } from 'js-yaml';
import { covey, eventually, must, NODES, type NodeName } from './support.ts';

const SETTINGS = '/etc/covey/covey.yml';
const ORIGINAL = `${SETTINGS}.before`;

export async function waitForPeer(node: string): Promise<void> {
  await eventually(
    () => covey(node, 'debug', 'health'),
    ({ exitCode }) => exitCode === 0,
    180_000,
  );
}

async function restartPeer(node: NodeName): Promise<void> {
  await must(node, 'docker', 'restart', 'covey-peer');
  await waitForPeer(node);
}

/** Replaces top-level settings on every node and restarts the peers. */
export async function changePeerSettings(settingsOf: (node: NodeName) => object): Promise<void> {
  for (const node of NODES) {
    await must(node, 'sh', '-c', '[ -e "$2" ] || cp "$1" "$2"', 'sh', SETTINGS, ORIGINAL);
    const settings = { ...(load(await must(node, 'cat', ORIGINAL)) as object), ...settingsOf(node) };
    await must(node, 'sh', '-c', 'printf %s "$2" > "$1"', 'sh', SETTINGS, JSON.stringify(settings));
  }
  await Promise.all(NODES.map(restartPeer));
}

export async function restorePeerSettings(): Promise<void> {
  for (const node of NODES)
    await must(node, 'sh', '-c', '[ ! -e "$2" ] || mv "$2" "$1"', 'sh', SETTINGS, ORIGINAL);
  await Promise.all(NODES.map(restartPeer));
}
