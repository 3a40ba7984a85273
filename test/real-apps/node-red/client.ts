import type { NodeName } from '../../e2e/support.ts';
import { PASSWORD } from '../../full/examples/application.ts';
import type { Browser } from '../../full/examples/browser.ts';

/** The host in the project's Traefik labels. */
export const NODE_RED_HOST = 'flows.apps.lab';

/** Returns the header that logs in as the user in the project's Traefik labels. */
export const loginHeader = (password = PASSWORD): Record<string, string> => ({
  authorization: `Basic ${btoa(`operator:${password}`)}`,
});

/** Replaces all flows with one that responds to `GET /greeting`, as the editor's Deploy button does. */
export async function deployGreeting(site: Browser, node: NodeName, text: string): Promise<void> {
  const flow = [
    { id: 'tab', type: 'tab', label: 'Greeting' },
    { id: 'in', z: 'tab', type: 'http in', method: 'get', url: '/greeting', wires: [['text']] },
    {
      id: 'text',
      z: 'tab',
      type: 'template',
      field: 'payload',
      syntax: 'plain',
      template: text,
      wires: [['out']],
    },
    { id: 'out', z: 'tab', type: 'http response', wires: [] },
  ];
  await site.ask(node, '/flows', {
    body: Buffer.from(JSON.stringify(flow.map((each) => ({ ...each, x: 0, y: 0 })))),
    headers: { ...loginHeader(), 'content-type': 'application/json' },
  });
}

export async function readGreeting(site: Browser, node: NodeName): Promise<string> {
  return (await site.ask(node, '/greeting', { headers: loginHeader() })).body;
}
