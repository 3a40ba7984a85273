// The commands of docs/guides/protect-site.md, on WordPress and Node-RED.
import { describe, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { run } from '../../../lab/run.ts';
import { eventually } from '../../e2e/support.ts';
import { upgrade } from '../../integration/proxy/direct-client.ts';
import { type Browser, bodyOf, browser } from '../../real-apps/browser.ts';
import { GATEWAY } from '../../real-apps/client.ts';
import { type Deployment, useDeployment } from '../../real-apps/deployment.ts';
import { NODE_RED_HOST } from '../../real-apps/node-red/client.ts';
import { WORDPRESS_HOST, wordpress } from '../../real-apps/wordpress/client.ts';

const ON_ONE_NODE = ['--master', 'node1', '--no-replica', '--yes'];

/** Returns the header with which a new site user signs in, under their own name. */
async function addSiteUser(
  { covey, name }: Deployment,
  host: string,
  user = `${name}-user`,
): Promise<Record<string, string>> {
  await covey('user', 'add', user, '--role', 'site-user', '--site', host);
  onTestFinished(async () => void (await covey('user', 'remove', user)));
  const [token] = /covey_\w+/.exec(await covey('user', 'token', 'add', user)) ?? [];
  return { authorization: `Basic ${btoa(`${user}:${token}`)}` };
}

const statusesOf = (site: Browser, ...paths: string[]) =>
  Promise.all(paths.map(async (path) => (await site.visit(GATEWAY, path)).status));

describe('WordPress', () => {
  const blog = useDeployment('wordpress', 'blog');

  it('has private admin pages, and a public admin-ajax.php', async () => {
    await blog.covey('up', '--domain', WORDPRESS_HOST, ...ON_ONE_NODE);
    const [author, stranger] = [await browser(WORDPRESS_HOST), await browser(WORDPRESS_HOST)];
    await eventually(() => author.ask(GATEWAY, '/wp-admin/install.php'), Boolean);
    await wordpress.setUp(author, GATEWAY);
    await blog.covey('domain', 'unprotect', 'blog', '/wp-admin/admin-ajax.php', '--public');
    await blog.covey('domain', 'protect', 'blog', '/wp-admin', '--sign-in');
    await blog.covey('domain', 'protect', 'blog', '/wp-login.php', '--sign-in');

    expect(await statusesOf(stranger, '/', '/wp-admin/', '/wp-admin/users.php', '/wp-login.php')).toEqual([
      200, 401, 401, 401,
    ]);
    const heartbeat = await stranger.ask(GATEWAY, '/wp-admin/admin-ajax.php', {
      form: { action: 'heartbeat' },
    });
    expect(bodyOf(heartbeat)).toContain('server_time');

    const headers = await addSiteUser(blog, WORDPRESS_HOST);
    await eventually(() => author.ask(GATEWAY, '/wp-admin/', { headers }), Boolean);
    await wordpress.logIn(author, GATEWAY);
    expect(bodyOf(await author.ask(GATEWAY, '/wp-admin/users.php'))).toContain('operator@example.com');
    const { text, page } = await wordpress.write(author, GATEWAY, 'A public post');
    expect(bodyOf(await stranger.ask(GATEWAY, page))).toContain(text);
  });
});

const WEBHOOK_FLOW = {
  label: 'Webhook',
  nodes: [
    { id: 'in', type: 'http in', method: 'post', url: '/webhook/paid', wires: [['out']], x: 0, y: 0 },
    { id: 'out', type: 'http response', wires: [], x: 0, y: 0 },
  ],
};

const NODE_RED_COMPOSE = `services:
  node-red:
    image: nodered/node-red:covey-lab
    ports: ["1880:1880"]
    volumes: ["./data:/data"]
`;

describe('Node-RED', () => {
  const flows = useDeployment('node-red', 'flows');

  it('requires the sign-in for its editor, and receives a webhook from anyone', async () => {
    await flows.laptop.write('flows', { 'compose.yaml': NODE_RED_COMPOSE });
    await run(['chown', '-R', '1000:1000', flows.laptop.pathOf('flows/data')]);
    await flows.covey('up', '--domain', NODE_RED_HOST, ...ON_ONE_NODE);
    await flows.covey('domain', 'protect', 'flows', '--sign-in');
    await flows.covey('domain', 'unprotect', 'flows', '/webhook', '--public');

    const [editor, stranger] = [await browser(NODE_RED_HOST), await browser(NODE_RED_HOST)];
    const headers = await addSiteUser(flows, NODE_RED_HOST);
    await eventually(() => editor.ask(GATEWAY, '/', { headers }), Boolean);
    const body = Buffer.from(JSON.stringify(WEBHOOK_FLOW));
    await editor.ask(GATEWAY, '/flow', { body, headers: { 'content-type': 'application/json' } });

    const callWebhook = () => stranger.visit(GATEWAY, '/webhook/paid', { form: { order: '7' } });
    await expect.poll(callWebhook, { timeout: 30_000 }).toMatchObject({ status: 200, body: '{"order":"7"}' });
    expect(await statusesOf(stranger, '/', '/flows', '/webhooks', '/webhook/..%2fflows')).toEqual([
      401, 401, 401, 401,
    ]);
    await flows.covey('domain', 'protect', 'flows', '/webhook', '--inherit');
    expect((await callWebhook()).status).toBe(401);
  });

  it("closes the editor's WebSocket when its user is blocked, and not that of another user", async () => {
    const open = async (user: string) => {
      const headers = await addSiteUser(flows, NODE_RED_HOST, user);
      const connect = async () =>
        upgrade(await lab.address(GATEWAY), 'https', NODE_RED_HOST, '/comms', headers);
      const socket = await eventually(connect, Boolean);
      onTestFinished(() => void socket.close());
      return socket;
    };
    const [blocked, other] = [await open('flows-anna'), await open('flows-ben')];
    await flows.covey('user', 'block', 'flows-anna');
    await expect.poll(blocked.isClosed, { timeout: 15_000 }).toBe(true);
    expect(other.isClosed()).toBe(false);
  });
});
