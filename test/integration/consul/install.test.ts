import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, it } from 'vitest';

let dir: string;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-doors-'));
});
afterEach(() => rm(dir, { recursive: true }));

/**
 * Runs a script in a throwaway machine: an overlay of this machine's files, with its own network. A
 * fake `docker` stores in /read the checksum of the settings that Consul was started with.
 */
const onMachine = (script: string) =>
  execa('unshare', [...UNSHARE_FLAGS, 'sh', '-euc', MACHINE, 'sh', dir, process.cwd()], {
    input: `${NODE}${script}`,
    reject: false,
    all: true,
  });

const UNSHARE_FLAGS = ['--mount', '--net', '--propagation', 'private'];

const MACHINE = `
ip link set lo up
cd "$1"
mkdir disk root
mount -t tmpfs none disk
mkdir disk/upper disk/work
mount -t overlay -o "lowerdir=/,upperdir=$1/disk/upper,workdir=$1/disk/work" overlay root
mount --rbind /dev root/dev
mount -t proc proc root/proc
mount -t sysfs sys root/sys
rm -rf root/etc/covey root/var/lib/covey root/var/lib/buttervolume root/var/lib/buttervolume.img
mkdir -p root/mnt/covey
mount --bind "$2" root/mnt/covey
cat > root/mnt/script
PATH=/usr/local/bin:$PATH chroot root sh -eu /mnt/script
`;

const NODE = `
cat > /usr/local/bin/docker << 'END'
#!/bin/sh
case "$*" in
  *State.StartedAt*) [ ! -e /read ] || echo then ;;
  'exec covey-consul cat /tmp/settings') cat /read ;;
  'network inspect cluster_default') exit 1 ;;
  'network create '*) echo "$*" > /network ;;
  *DefaultAddressPools*) cat /pools 2> /dev/null || echo 0 ;;
  *' up '*)
    [ ! -e /full ] || { echo 'no room' >&2; exit 1; }
    [ -e /read ] || cksum < /etc/covey/consul/node.json > /read
    ;;
  'restart covey-consul'*) cksum < /etc/covey/consul/node.json > /read ;;
esac
END
chmod +x /usr/local/bin/docker
install() { /mnt/covey/node/install.sh --store-size 300M "$@"; }
`;
const KEY = Buffer.alloc(32, 'k').toString('base64');

it.each([
  ['nothing overlaps it', 'ip route add default dev lo; ip route add 172.28.0.0/16 dev lo', true],
  ['a wider route overlaps it', 'ip route add 172.16.0.0/12 dev lo', false],
  ['a narrower route in the table of a VPN overlaps it', 'ip route add 172.29.7.0/24 dev lo table 52', false],
  ['Docker has other address pools', 'echo 1 > /pools', false],
])("install.sh gives cluster_default the cluster's subnet, or not, if %s", async (_, setUp, isUsed) => {
  const { all } = await onMachine(`
    ${setUp}
    mkdir -p /etc/covey
    echo SUBNET=172.29.0.0/16 > /etc/covey/node.env
    install --name a --address 127.0.0.1
    cat /network
  `);
  expect(all).toMatch(/^network create .*cluster_default$/m);
  expect(all?.includes('create --subnet 172.29.0.0/16 --gateway 172.29.0.1 ')).toBe(isUsed);
  expect(all?.includes('172.29.0.0/16 is not available')).toBe(!isUsed);
});

it('install.sh restarts Consul if an interrupted earlier run changed its settings', async () => {
  const { all, exitCode } = await onMachine(`
    install --name a --address 127.0.0.1 --consul open --start
    touch /full
    install --consul ready --encrypt ${KEY} --start || echo "it broke off"
    rm /full
    install | grep 'Also run .docker restart covey-consul.'
    install --start
    echo "and once more"
    install --start
  `);
  expect(all?.split('it broke off')[0]).not.toContain('Restarting Consul');
  const [afterInterruption, last] = all?.split('it broke off')[1]?.split('and once more') ?? [];
  expect(afterInterruption).toContain(
    'install: Restarting Consul and the peer because their settings changed',
  );
  expect(last).toContain('install: Started the node.');
  expect(last).not.toContain('Restarting Consul');
  expect(exitCode).toBe(0);
});

it('a joining node is secured if the cluster is, even with a bundle from before the cluster was secured', async () => {
  const { all, exitCode } = await onMachine(`
    server='require("net").createServer((one) => one.once("data", () => one.end())).listen(8300, () => console.log("on"))'
    mkfifo /said
    /mnt/covey/node_modules/.bin/node -e "$server" > /said &
    read -r _ < /said
    join='--name b --address 127.0.0.2 --join 127.0.0.1 --expect 2'
    install $join || echo "nothing was settled: $(ls /etc/covey/node.env 2> /dev/null)"
    printf '%s\\n' NAME=b ADDRESS=127.0.0.2 JOIN=127.0.0.1 EXPECT=2 ENCRYPT=${KEY} CONSUL=open '== node.key' KEY > /bundle
    install --bundle /bundle
    grep CONSUL /etc/covey/node.env
    kill $!
    # Once it is closed, the node stays closed even if no server responds.
    install --bundle /bundle
    grep CONSUL /etc/covey/node.env
    rm -r /etc/covey
    install --bundle /bundle
    grep CONSUL /etc/covey/node.env
    rm -r /etc/covey
    install $join --encrypt ${KEY}
    grep CONSUL /etc/covey/node.env
  `);
  expect(all).toContain('The nodes to join require their Consul key. Specify `--encrypt KEY`');
  expect(all).toContain('nothing was settled: \n');
  expect(all?.match(/^CONSUL=.*/gm)).toEqual([
    ...['CONSUL=closed', 'CONSUL=closed', 'CONSUL=open', 'CONSUL=closed'],
  ]);
  expect(exitCode).toBe(0);
});

it('install.sh advises `--consul open` for an open cluster that requires TLS since its recovery', async () => {
  const { all, exitCode } = await onMachine(`
    server='require("net").createServer((one) => one.once("data", () => one.end())).listen(8300, () => console.log("on"))'
    mkfifo /said
    /mnt/covey/node_modules/.bin/node -e "$server" > /said &
    trap "kill $!" EXIT
    read -r _ < /said
    printf '%s\\n' NAME=b ADDRESS=127.0.0.2 JOIN=127.0.0.1 EXPECT=2 CONSUL=open '== node.key' KEY > /bundle
    install --bundle /bundle || install --bundle /bundle --consul open
    grep CONSUL /etc/covey/node.env
  `);
  expect(all).toMatch(/covey cluster recover.*--consul open.*\nCONSUL=open$/s);
  expect(exitCode).toBe(0);
});

it('a node that joins with a bundle may not bootstrap, but the first node may', async () => {
  const { all, exitCode } = await onMachine(`
    bundle() { printf '%s\\n' NAME=b ADDRESS=127.0.0.2 JOIN=$1 EXPECT=2 ENCRYPT=${KEY} '== node.key' KEY > /bundle; }
    bundle ''
    install --bundle /bundle --expect 1
    echo "first: $(ls /etc/covey/consul/cluster)."
    rm -r /etc/covey
    bundle 127.0.0.1
    install --bundle /bundle
    echo "second: $(cat /etc/covey/consul/cluster/join.json)"
  `);
  expect(all).toContain('first: .');
  expect(all).toContain('second: { "bootstrap_expect": 0 }');
  expect(exitCode).toBe(0);
});

it.each([
  ['the Docker snap', '/var/snap/docker/common/var-lib-docker [name=apparmor]', 'snap'],
  [
    'userns-remap',
    '/var/lib/docker/231072.231072 [name=seccomp,profile=builtin name=userns]',
    'userns-remap',
  ],
])('%s is detected before anything changes', async (_name, info, variant) => {
  const { all } = await onMachine(`
    printf '#!/bin/sh\\n[ "$1" != info ] || echo "${info}"\\n' > /usr/local/bin/docker
    sh /mnt/covey/node/inspect.sh 2>&1 | grep dockerVariant
    install --name a --address 127.0.0.1 || echo "status $?"
    [ -e /etc/covey ] || [ -e /var/lib/buttervolume.img ] || echo unchanged
  `);
  expect(all).toMatch(new RegExp(`^dockerVariant=${variant}\ninstall: .*${variant}.*\nstatus 1\nunchanged$`));
});

/** A machine without Docker, whose apt-get only records its calls. */
const WITHOUT_DOCKER = `
  rm -f /usr/local/bin/docker /usr/bin/docker
  rm -rf /etc/docker
  printf '#!/bin/sh\\n' > /usr/local/bin/apt-cache
  cat > /usr/local/bin/apt-get << 'END'
#!/bin/sh
case "$*" in
  *update*)
    if [ -e /locked ]; then rm /locked; echo 'E: Could not get lock /var/lib/apt/lists/lock.' >&2; exit 100; fi
    echo 'apt: updated' ;;
  *install*) echo "apt: installs with $(cat /etc/docker/daemon.json 2> /dev/null || echo defaults)"; exit 1 ;;
esac
END
  chmod +x /usr/local/bin/apt-get /usr/local/bin/apt-cache
`;

it('install.sh waits while another apt update holds the lock of the package lists', async () => {
  const { all } = await onMachine(`${WITHOUT_DOCKER}
    touch /locked
    install
  `);
  expect(all).toMatch(/apt: updated\n.*apt: installs with defaults/s);
});

it("install.sh selects overlay2 if it installs Docker on BTRFS, and keeps the operator's settings", async () => {
  const { all } = await onMachine(`${WITHOUT_DOCKER}
    install --storage-only
    mount --bind /var/lib/buttervolume/volumes /var/lib
    install || echo '{"debug": true}' > /etc/docker/daemon.json
    install
  `);
  expect(all?.match(/(?<=apt: installs with ).*/g)).toEqual([
    '{ "storage-driver": "overlay2" }',
    '{"debug": true}',
  ]);
});

it('a host without Docker data has every directory that is mounted with propagation', async () => {
  const { all, exitCode } = await onMachine(`
    mount -t tmpfs none /var/lib
    install --name a --address 127.0.0.1 --consul open > /dev/null
    for source in $(sed -n 's/^ *- \\([^:]*\\):.*rslave$/\\1/p' /mnt/covey/docker-compose.yml); do
      ls -d "$source"
    done
  `);
  expect({ all, exitCode }).toEqual({ all: expect.stringContaining('/var/lib/containerd'), exitCode: 0 });
});

it('install.sh sets up a witness with a small store, and restarts the peer only if its zone changes', async () => {
  const { all, exitCode } = await onMachine(`
    /mnt/covey/node/install.sh --name a --address 127.0.0.1 --consul open --witness --zone a --start
    install --zone 1 --start
    install --zone 1 --start
    install --zone 'a"b' || echo rejected
    cat /etc/covey/covey.yml
  `);
  expect(all).toContain('Created a BTRFS volume store of 256 MiB');
  expect(all?.match(/Restarting the peer/g)).toHaveLength(1);
  expect(all).toMatch(/rejected\n#.*\nnode: a\naddress: 127.0.0.1\nwitness: true\nzone: "1"$/);
  expect(exitCode).toBe(0);
});

it("install.sh stores the public address, but keeps an operator's value", async () => {
  const { all, exitCode } = await onMachine(`
    install --name a --address 127.0.0.1 --public-address 203.0.113.1 > /dev/null
    grep public /etc/covey/covey.yml
    sed -i 's/^publicAddresses.*/publicAddresses: []/' /etc/covey/covey.yml
    install --public-address 203.0.113.2 > /dev/null
    grep public /etc/covey/covey.yml
    install --public-address '203.0.113.2]' || true
  `);
  expect(all).toContain(
    'publicAddresses: [203.0.113.1]\npublicAddresses: []\ninstall: `--public-address` must be an IPv4 address.',
  );
  expect(exitCode).toBe(0);
});
