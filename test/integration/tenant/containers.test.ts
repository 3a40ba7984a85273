import { describe, it } from 'vitest';
import { expectRejected, type Row, useCheckout, web, withTopLevel } from './checkout-fixture.ts';

useCheckout();

describe('the tenant policy for container privileges', () => {
  it.each<Row>([
    [
      'a privileged container',
      web('privileged: true # <-'),
      /service web: privileged: this setting is not allowed.* Remove it/,
    ],
    ['an added capability', web('cap_add: [SYS_ADMIN] # <-'), /cap_add/],
    ['an added capability in a block list', web('cap_add: # <-', '  - NET_ADMIN'), /cap_add/],
    ['a device', web('devices: ["/dev/sda:/dev/sda"] # <-'), /devices/],
    ['a device cgroup rule', web('device_cgroup_rules: ["a *:* rwm"] # <-'), /device_cgroup_rules/],
    [
      'a GPU reservation',
      web(
        'deploy:',
        '  resources:',
        '    reservations:',
        '      devices: [{ capabilities: [gpu], count: 1 }] # <-',
      ),
      /devices/,
    ],
    ["the host's PID namespace", web('pid: host # <-'), /pid: host is not allowed/],
    ["the host's IPC namespace", web('ipc: host # <-'), /ipc: host/],
    ["another container's IPC namespace", web('ipc: "container:shop" # <-'), /ipc: container:shop/],
    ["the host's user namespace", web('userns_mode: host # <-'), /userns_mode/],
    ["the host's UTS namespace", web('uts: host # <-'), /uts/],
    ["the host's cgroup namespace", web('cgroup: host # <-'), /cgroup/],
    ['a custom parent cgroup', web('cgroup_parent: / # <-'), /cgroup_parent/],
    ['the host network', web('network_mode: host # <-'), /network_mode: host/],
    [
      "another container's network namespace",
      web('network_mode: "container:shop-web-1" # <-'),
      /network_mode: container:/,
    ],
    ["Docker's default bridge", web('network_mode: bridge # <-'), /network_mode: bridge/],
    [
      'disabling AppArmor',
      web('security_opt: ["apparmor:unconfined"] # <-'),
      /security_opt: apparmor:unconfined/,
    ],
    ['disabling seccomp', web('security_opt: ["seccomp=unconfined"] # <-'), /security_opt/],
    ['a kernel sysctl', web('sysctls: {kernel.msgmax: 1} # <-'), /sysctls.kernel.msgmax/],
    ['another runtime', web('runtime: crun # <-'), /runtime/],
    ['a credential spec', web('credential_spec: {file: x.json} # <-'), /credential_spec/],
    ['a block I/O weight', web('blkio_config: {weight: 1000} # <-'), /blkio_config/],
    ['disabling the OOM killer', web('oom_kill_disable: true # <-'), /oom_kill_disable/],
    ['a lower OOM score', web('oom_score_adj: -1000 # <-'), /oom_score_adj/],
    ['a CPU share', web('cpu_shares: 262144 # <-'), /cpu_shares.*`cpus`/],
    ['a real-time priority', web('ulimits: {rtprio: 99} # <-'), /ulimits.rtprio/],
    ['an unlimited number of processes', web('pids_limit: -1 # <-'), /pids_limit: -1 is out of range/],
    ['an additional group of the node', web('group_add: [docker] # <-'), /group_add: docker/],
  ])('rejects %s', (_, files, message, options) => expectRejected(files, message, options));
});

describe('the tenant policy for mounts', () => {
  it.each<Row>([
    [
      "mounting Docker's socket",
      web('volumes: ["/var/run/docker.sock:/var/run/docker.sock"] # <-'),
      /host path \S+docker.sock is not allowed/,
    ],
    [
      'a bind mount of a host directory',
      withTopLevel(web('volumes:', '  - data:/data', '  - /etc:/host:ro # <-'), 'volumes: {data: }'),
      /host path \/etc is not allowed/,
    ],
    [
      'a bind mount of a host directory in the long syntax',
      web('volumes:', '  - type: bind # <-', '    source: /', '    target: /host'),
      /host path \/ is not allowed/,
    ],
    ["a bind mount of the repository's parent", web('volumes: ["../:/above:ro"] # <-'), /the host path/],
    ['a bind mount from the home directory', web('volumes: ["~/.ssh:/ssh:ro"] # <-'), /the host path/],
    [
      'a writable mount of the release directory',
      web('volumes: [".:/app"] # <-'),
      /write access to the release directory.*`:ro`/,
    ],
    [
      'shared mount propagation',
      web(
        'volumes:',
        '  - {type: bind, source: ., target: /a, read_only: true, bind: {propagation: rshared}} # <-',
      ),
      /propagation/,
    ],
    [
      'a bind mount through a symlink out of the repository',
      { ...web('volumes: ["./host/passwd:/p:ro"] # <-'), host: '->/etc' },
      /host path \S+host\/passwd is not allowed/,
    ],
    [
      'a bind mount through a chain of symlinks out of the repository',
      { ...web('volumes: ["./a/b/out:/p:ro"] # <-'), 'a/b/top': '->../..', 'a/b/out': '->top/../..' },
      /the host path/,
    ],
    [
      'a volume that binds a host directory',
      withTopLevel(
        web('volumes: ["data:/data"]'),
        'volumes:',
        '  data:',
        '    driver_opts: {type: none, o: bind, device: /} # <-',
      ),
      /volume data: driver_opts/,
    ],
    [
      'an NFS volume',
      withTopLevel(
        web('volumes: ["data:/data"]'),
        'volumes:',
        '  data:',
        '    driver_opts: {type: nfs, o: "addr=10.0.0.1", device: ":/"} # <-',
      ),
      /driver_opts/,
    ],
    [
      'another volume driver',
      withTopLevel(web('volumes: ["data:/data"]'), 'volumes:', '  data: {driver: sshfs} # <-'),
      /driver: sshfs is not allowed.*local or anybox/,
    ],
    [
      "another app's volume, declared as external",
      withTopLevel(
        web('volumes: ["data:/data"]'),
        'volumes:',
        '  data: {external: true, name: shop_data} # <-',
      ),
      /volume data: external/,
    ],
    [
      "another app's volume, selected by name",
      withTopLevel(web('volumes: ["data:/data"]'), 'volumes:', '  data: {name: shop_data} # <-'),
      /the name shop_data/,
    ],
    [
      'a secret from a file on the node',
      withTopLevel(web('secrets: [key]'), 'secrets:', '  key: {file: /etc/covey/node.key} # <-'),
      /secret key: file: \/etc\/covey\/node.key is outside/,
    ],
    [
      'a config from a file above the repository',
      withTopLevel(web('configs: [key]'), 'configs:', '  key: {file: ../secret.env} # <-'),
      /config key: file: .* is outside/,
    ],
    [
      "a secret from the peer's environment",
      withTopLevel(web('secrets: [key]'), 'secrets:', '  key: {environment: HOME} # <-'),
      /secret key: environment/,
    ],
    [
      "the volumes of another app's container",
      web('volumes_from: ["container:shop-web-1"] # <-'),
      /volumes_from/,
    ],
    ['the tmpfs option suid', web('tmpfs: ["/run:size=1m,suid"] # <-'), /tmpfs: suid/],
  ])('rejects %s', (_, files, message, options) => expectRejected(files, message, options));
});
