import * as lab from '../../../lab/lab.ts';
import { run } from '../../../lab/run.ts';
import { PASSWORD } from '../../full/examples/application.ts';

/** The user in the project's `pwfile`. */
const LOGIN = ['-u', 'operator', '-P', PASSWORD];

/** Runs one of Mosquitto's clients on the host, against a node's published port. */
async function runClient(program: string, node: string, args: readonly string[]): Promise<string> {
  const container = ['docker', 'run', '--rm', '--network', 'host', 'eclipse-mosquitto:covey-lab'];
  return run([...container, program, '-h', await lab.address(node), '-q', '1', ...args]);
}

export async function publishRetained(node: string, topic: string, text: string): Promise<void> {
  await runClient('mosquitto_pub', node, [...LOGIN, '-t', topic, '-m', text, '-r']);
}

/** Returns a topic's retained message. Throws if the broker has none, or rejects the client. */
export async function readRetained(node: string, topic: string, { anonymous = false } = {}): Promise<string> {
  const args = [...(anonymous ? [] : LOGIN), '-t', topic, '-C', '1', '-W', '10'];
  return (await runClient('mosquitto_sub', node, args)).trimEnd();
}
