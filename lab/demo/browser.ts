import { address, exec } from '../lab.ts';
import { expect } from './steps.ts';

const USER = 'demo';

/** Returns the URL of the lab's web UI and a token to sign in with. */
export async function createWebUiAccess(): Promise<{ url: string; token: string }> {
  // The exit status is ignored because an earlier demo may have created the user.
  await exec('node1', ['covey', 'user', 'add', USER, '--role', 'operator']);
  const { exitCode, stdout } = await exec('node1', ['covey', 'user', 'token', 'add', USER]);
  expect(exitCode === 0, 'to create a token for the web UI');
  return { url: `https://${await address('node1')}:7700`, token: stdout.trim() };
}
