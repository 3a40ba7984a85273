import { describe, it } from 'vitest';
import { beside, expectRefused, type Row, useCheckout, web } from './one-checkout.ts';

useCheckout();

describe('a container does not get out', () => {
  it.each<Row>([
    [
      'all rights',
      web('privileged: true # <-'),
      /service web: privileged: this setting is not allowed.* Remove it/,
    ],
    ['a capability', web('cap_add: [SYS_ADMIN] # <-'), /cap_add/],
    ['a capability, in a list', web('cap_add: # <-', '  - NET_ADMIN'), /cap_add/],
    ['a device', web('devices: ["/dev/sda:/dev/sda"] # <-'), /devices/],
    ['any device', web('device_cgroup_rules: ["a *:* rwm"] # <-'), /device_cgroup_rules/],
    [
      'a graphics card',
      web(
        'deploy:',
        '  resources:',
        '    reservations:',
        '      devices: [{ capabilities: [gpu], count: 1 }] # <-',
      ),
      /devices/,
    ],
    ['processes of the node', web('pid: host # <-'), /pid: host is not allowed/],
    ['memory of the node', web('ipc: host # <-'), /ipc: host/],
    ["another app's memory", web('ipc: "container:shop" # <-'), /ipc: container:shop/],
    ['users of the node', web('userns_mode: host # <-'), /userns_mode/],
    ['the name of the node', web('uts: host # <-'), /uts/],
    ['cgroups of the node', web('cgroup: host # <-'), /cgroup/],
    ['a cgroup without limits', web('cgroup_parent: / # <-'), /cgroup_parent/],
    ['the network of the node', web('network_mode: host # <-'), /network_mode: host/],
    ["another app's network", web('network_mode: "container:shop-web-1" # <-'), /network_mode: container:/],
    ['the common bridge', web('network_mode: bridge # <-'), /network_mode: bridge/],
    [
      'no confinement',
      web('security_opt: ["apparmor:unconfined"] # <-'),
      /security_opt: apparmor:unconfined/,
    ],
    ['a profile of seccomp', web('security_opt: ["seccomp=unconfined"] # <-'), /security_opt/],
    ['a setting of the kernel', web('sysctls: {kernel.msgmax: 1} # <-'), /sysctls.kernel.msgmax/],
    ['another runtime', web('runtime: crun # <-'), /runtime/],
    ['a file of credentials', web('credential_spec: {file: x.json} # <-'), /credential_spec/],
    ['weights of disks', web('blkio_config: {weight: 1000} # <-'), /blkio_config/],
    ['never killed', web('oom_kill_disable: true # <-'), /oom_kill_disable/],
    ['killed last', web('oom_score_adj: -1000 # <-'), /oom_score_adj/],
    ['a first place at the processors', web('cpu_shares: 262144 # <-'), /cpu_shares.*`cpus`/],
    ['real time', web('ulimits: {rtprio: 99} # <-'), /ulimits.rtprio/],
    ['any number of processes', web('pids_limit: -1 # <-'), /pids_limit: -1 is out of range/],
    ['groups of the node', web('group_add: [docker] # <-'), /group_add: docker/],
  ])('%s', (_, files, what, options) => expectRefused(files, what, options));
});

describe('a container has no files of the node', () => {
  it.each<Row>([
    [
      "Docker's socket",
      web('volumes: ["/var/run/docker.sock:/var/run/docker.sock"] # <-'),
      /host path \S+docker.sock is not allowed/,
    ],
    [
      'a folder',
      beside(web('volumes:', '  - data:/data', '  - /etc:/host:ro # <-'), 'volumes: {data: }'),
      /host path \/etc is not allowed/,
    ],
    [
      'a folder in the long form',
      web('volumes:', '  - type: bind # <-', '    source: /', '    target: /host'),
      /host path \/ is not allowed/,
    ],
    ['what is above the repository', web('volumes: ["../:/above:ro"] # <-'), /the host path/],
    ['a home', web('volumes: ["~/.ssh:/ssh:ro"] # <-'), /the host path/],
    [
      'its own release, to change it',
      web('volumes: [".:/app"] # <-'),
      /write access to the release directory.*`:ro`/,
    ],
    [
      'mounts that come later',
      web(
        'volumes:',
        '  - {type: bind, source: ., target: /a, read_only: true, bind: {propagation: rshared}} # <-',
      ),
      /propagation/,
    ],
    [
      'a link of the repository',
      { ...web('volumes: ["./host/passwd:/p:ro"] # <-'), host: '->/etc' },
      /host path \S+host\/passwd is not allowed/,
    ],
    [
      'a link that leads out by another one',
      { ...web('volumes: ["./a/b/out:/p:ro"] # <-'), 'a/b/top': '->../..', 'a/b/out': '->top/../..' },
      /the host path/,
    ],
    [
      'a volume that is a folder',
      beside(
        web('volumes: ["data:/data"]'),
        'volumes:',
        '  data:',
        '    driver_opts: {type: none, o: bind, device: /} # <-',
      ),
      /volume data: driver_opts/,
    ],
    [
      'a volume by NFS',
      beside(
        web('volumes: ["data:/data"]'),
        'volumes:',
        '  data:',
        '    driver_opts: {type: nfs, o: "addr=10.0.0.1", device: ":/"} # <-',
      ),
      /driver_opts/,
    ],
    [
      'another driver',
      beside(web('volumes: ["data:/data"]'), 'volumes:', '  data: {driver: sshfs} # <-'),
      /driver: sshfs is not allowed.*local or anybox/,
    ],
    [
      "another app's volume",
      beside(web('volumes: ["data:/data"]'), 'volumes:', '  data: {external: true, name: shop_data} # <-'),
      /volume data: external/,
    ],
    [
      "another app's volume by its name",
      beside(web('volumes: ["data:/data"]'), 'volumes:', '  data: {name: shop_data} # <-'),
      /the name shop_data/,
    ],
    [
      'a secret of the node',
      beside(web('secrets: [key]'), 'secrets:', '  key: {file: /etc/covey/node.key} # <-'),
      /secret key: file: \/etc\/covey\/node.key is outside/,
    ],
    [
      'a config above the repository',
      beside(web('configs: [key]'), 'configs:', '  key: {file: ../secret.env} # <-'),
      /config key: file: .* is outside/,
    ],
    [
      "a secret of the peer's environment",
      beside(web('secrets: [key]'), 'secrets:', '  key: {environment: HOME} # <-'),
      /secret key: environment/,
    ],
    ["another app's containers", web('volumes_from: ["container:shop-web-1"] # <-'), /volumes_from/],
    ['options of tmpfs', web('tmpfs: ["/run:size=1m,suid"] # <-'), /tmpfs: suid/],
  ])('%s', (_, files, what, options) => expectRefused(files, what, options));
});
