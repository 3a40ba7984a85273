import { address, exec } from '../lab.ts';
import { expect } from './stage.ts';

const USER = 'demo';

/** How somebody looks at the lab in a browser: the address of a node, and a token to sign in. */
export async function inBrowser(): Promise<{ url: string; token: string }> {
  // An earlier demo may have made him.
  await exec('node1', ['covey', 'user', 'add', USER, '--role', 'operator']);
  const { exitCode, stdout } = await exec('node1', ['covey', 'token', 'add', USER]);
  expect(exitCode === 0, 'to create a token for the web UI');
  return { url: `https://${await address('node1')}:7700`, token: stdout.trim() };
}
