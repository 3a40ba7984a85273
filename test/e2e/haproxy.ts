import { must } from './support.ts';

const SEND_COMMAND = `require('net').connect('/run/covey/haproxy.sock').end(process.argv[1]).pipe(process.stdout)`;

/** Sends a command to the runtime API of a node's HAProxy, and returns the response. */
export const haproxyCommand = (node: string, command: string): Promise<string> =>
  must(node, 'docker', 'exec', 'covey-peer', 'node', '-e', SEND_COMMAND, `${command}\n`);
