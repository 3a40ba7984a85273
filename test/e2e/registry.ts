import { eventually, must, runOn } from './support.ts';

/** The address of a machine's local registry. Docker allows plain HTTP only on loopback. */
export const REGISTRY = '127.0.0.1:5000';

/** Starts Debian's registry package on a machine. Without a password, it needs no login. */
export async function startRegistry(node: string, { password = '' } = {}): Promise<void> {
  // An interrupted run leaves its registry on the machine, where it would keep the port.
  await must(node, 'sh', '-c', 'pkill -KILL -x docker-registry; rm -rf /tmp/registry');
  await must(node, 'apt-get', 'update', '-qq');
  await must(node, 'apt-get', 'install', '-y', '-qq', '--no-install-recommends', 'docker-registry');
  let auth = '';
  if (password !== '') {
    const hashing = ['caddy', 'hash-password', '--plaintext', password];
    const hash = await must(node, 'docker', 'exec', 'covey-caddy', ...hashing);
    await runOn(node, ['tee', '/tmp/registry.htpasswd'], { input: `ops:${hash}` });
    auth = 'auth: { htpasswd: { realm: lab, path: /tmp/registry.htpasswd } }';
  }
  const settings = `version: 0.1
storage: { filesystem: { rootdirectory: /tmp/registry } }
http: { addr: "${REGISTRY}" }
${auth}
`;
  await runOn(node, ['tee', '/tmp/registry.yml'], { input: settings });
  const start =
    'setsid docker-registry serve /tmp/registry.yml > /tmp/registry.log 2>&1 & echo $! > /tmp/registry.pid';
  await must(node, 'sh', '-c', start);
  await eventually(
    () => runOn(node, ['bash', '-c', `exec 3<>/dev/tcp/${REGISTRY.replace(':', '/')}`]),
    ({ exitCode }) => exitCode === 0,
  );
}

export async function stopRegistry(node: string): Promise<void> {
  await must(node, 'sh', '-c', 'kill $(cat /tmp/registry.pid)');
  await must(node, 'rm', '-rf', '/tmp/registry');
}

/** Pushes one of the machine's images to the registry under `name`. */
export async function push(
  node: string,
  image: string,
  name: string,
  options: readonly string[] = [],
): Promise<void> {
  await must(node, 'docker', 'tag', image, name);
  await must(node, 'docker', ...options, 'push', '--quiet', name);
  await must(node, 'docker', 'rmi', name);
}
