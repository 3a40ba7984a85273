import { capture, type RunOptions, run } from './run.ts';
import { names } from './settings.ts';

/**
 * Runs the Docker client; throws if it fails. Returns its standard output without the final
 * newline.
 */
export function docker(args: readonly string[], options: RunOptions = {}): Promise<string> {
  return run(['docker', ...args], options);
}

/**
 * Returns one value from `docker TYPE inspect`, selected by a Go template, or undefined if the
 * object does not exist.
 */
export async function inspect(
  type: 'image' | 'container' | 'network' | 'volume',
  name: string,
  format: string,
): Promise<string | undefined> {
  const result = await capture(['docker', type, 'inspect', '--format', format, name]);
  return result.exitCode === 0 ? result.stdout.trim() : undefined;
}

/** Returns the names of all containers with this label, including stopped ones. */
export async function containersLabelled(label: string): Promise<string[]> {
  const out = await docker(['ps', '-a', '--filter', `label=${label}`, '--format', '{{.Names}}']);
  return out.split('\n').filter(Boolean).sort();
}

/**
 * Returns a container's address on the lab's network, or undefined if the container does not exist.
 */
export function addressOf(container: string): Promise<string | undefined> {
  const format = `{{(index .NetworkSettings.Networks "${names.network}").IPAMConfig.IPv4Address}}`;
  return inspect('container', container, format);
}
