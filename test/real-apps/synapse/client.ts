import { z } from 'zod';
import type { NodeName } from '../../e2e/support.ts';
import { PASSWORD } from '../../full/examples/application.ts';
import type { Browser } from '../../full/examples/browser.ts';

/** The server name in the project's compose file. */
export const SYNAPSE_HOST = 'chat.apps.lab';

const sessionSchema = z.object({ user_id: z.string(), access_token: z.string() });
export type MatrixSession = z.infer<typeof sessionSchema>;

async function openSession(
  site: Browser,
  node: NodeName,
  path: string,
  request: object,
): Promise<MatrixSession> {
  const { body } = await site.ask(node, `/_matrix/client/v3/${path}`, {
    body: Buffer.from(JSON.stringify({ ...request, password: PASSWORD })),
    headers: { 'content-type': 'application/json' },
  });
  return sessionSchema.parse(JSON.parse(body));
}

/** Throws unless homeserver.yaml enables registration. */
export const register = (site: Browser, node: NodeName, user: string): Promise<MatrixSession> =>
  openSession(site, node, 'register', { username: user, auth: { type: 'm.login.dummy' } });

export const logIn = (site: Browser, node: NodeName, user: string): Promise<MatrixSession> =>
  openSession(site, node, 'login', { type: 'm.login.password', identifier: { type: 'm.id.user', user } });
