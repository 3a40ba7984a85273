# One node of a covey cluster. Before the first `up`, `node/install.sh` prepares the host:
# directories, the BTRFS volume store and /etc/covey.
# Images are pinned to exact versions, because another version may handle requests differently. New
# versions come with covey upgrades.
name: covey

x-service: &service
  restart: unless-stopped
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: "3" }

services:
  # Provides membership, locks, the KV store and events. The API listens only on loopback. The
  # node's name, its address and the servers to join are in /etc/covey/consul/node.json.
  consul:
    <<: *service
    image: hashicorp/consul:1.21.5
    container_name: covey-consul
    network_mode: host
    # /tmp/token authenticates `docker exec covey-consul consul …`. It is empty if Consul requires
    # no token. install.sh reads /tmp/settings to check which settings Consul has loaded.
    # server_metadata.json is removed because it stops Consul from starting after 7 days offline.
    # Consul syncs neither its ID nor its keyrings, and does not start if a power cut has emptied them.
    # In the directory `cluster`, the peer lists the other servers and disables bootstrapping.
    entrypoint: [sh, -c]
    command:
      - |
        umask 077
        cat /etc/covey/consul/token > /tmp/token 2> /dev/null
        cksum < /etc/covey/consul/node.json > /tmp/settings
        rm -f /consul/data/server_metadata.json
        find /consul/data -name '*.keyring' -size 0 -delete
        if [ ! -s /consul/data/node-id ]; then
          tr -d '\n' < /proc/sys/kernel/random/uuid > /consul/data/node-id && sync /consul/data/node-id /consul/data
        fi
        echo '{ "server": true }' > /tmp/default.json
        exec consul agent -config-file=/tmp/default.json -ui -client=127.0.0.1 -data-dir=/consul/data \
          -config-dir=/etc/covey/consul -config-dir=/etc/covey/consul/cluster
    environment: { CONSUL_HTTP_TOKEN_FILE: /tmp/token }
    volumes:
      - consul:/consul/data
      - /etc/covey/consul:/etc/covey/consul:ro
      # Listed separately so that Docker creates it on a node that was upgraded without install.sh.
      - /etc/covey/consul/cluster:/etc/covey/consul/cluster:ro

  # Listens on ports 80, 443, 1080, 1443 and the apps' ports. With the host network, no port needs
  # to be published and HAProxy sees the clients' real addresses. The peer writes the configuration.
  haproxy:
    <<: *service
    image: haproxy:3.0.29
    container_name: covey-haproxy
    network_mode: host
    # Lets an app bind a port for containers only, whatever address docker0 has on this node.
    extra_hosts: ["host.docker.internal:host-gateway"]
    user: root
    entrypoint: [haproxy]
    command: [-W, -db, -S, "/run/covey/haproxy-master.sock,mode,600", -f, /var/lib/covey/haproxy/haproxy.cfg]
    # Stop immediately. With the image's default, SIGUSR1, HAProxy would reject new connections
    # while it waits for the open ones to close.
    stop_signal: SIGTERM
    stop_grace_period: 5s
    volumes:
      - /run/covey:/run/covey
      - /var/lib/covey/haproxy:/var/lib/covey/haproxy:ro

  # Serves HTTP for the apps on this node. HAProxy and the peer connect through Unix sockets. Caddy
  # starts with its last active configuration.
  caddy:
    <<: *service
    image: caddy:2.11.4
    container_name: covey-caddy
    user: root
    entrypoint: [sh, -c]
    # Remove the sockets before Caddy shuts down, so that new requests wait in HAProxy. Otherwise
    # the sockets would accept connections that never get a response.
    # A power cut can empty or truncate the saved configuration. If it is empty, or Caddy fails to
    # start (status 1), Caddy starts without it, and the peer loads the configuration again.
    command:
      - |
        trap 'rm -f /run/covey/caddy-http*.sock; kill $$!; wait $$!; exit $$?' TERM
        saved=/config/caddy/autosave.json
        [ -s $$saved ] || rm -f $$saved
        caddy run --resume --config /etc/covey/Caddyfile --adapter caddyfile &
        wait $$!
        status=$$?
        [ $$status != 1 ] || rm -f $$saved
        exit $$status
    # Time for in-flight responses to finish. It is short because event streams never finish.
    stop_grace_period: 1s
    environment: { XDG_CONFIG_HOME: /config, XDG_DATA_HOME: /data }
    # The peer also connects Caddy to the networks of apps and tenants. It must not be a router between them.
    networks: [cluster_default]
    sysctls: { net.ipv4.ip_forward: 0 }
    volumes:
      - caddy-config:/config
      - caddy-data:/data
      - /run/covey:/run/covey
      - /etc/covey/Caddyfile:/etc/covey/Caddyfile:ro
      - /etc/covey/acme:/etc/covey/acme:ro
      - /srv:/srv:ro

  # The covey daemon. It serves gRPC on port 7700 and the volume driver on a Unix socket.
  peer:
    <<: *service
    image: covey/peer:latest
    build: .
    container_name: covey-peer
    network_mode: host
    stop_grace_period: 30s
    depends_on: [consul]
    # SYS_ADMIN is for BTRFS snapshots, send and receive. NET_ADMIN is for the floating IP.
    cap_add: [SYS_ADMIN, NET_ADMIN]
    security_opt: ["apparmor:unconfined"]
    # Lets the peer remove unused images and build cache, and scrub and balance the volume store.
    environment: { ON_COVEY_NODE: "1" }
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock
      - /run/docker/plugins:/run/docker/plugins
      - /run/covey:/run/covey
      # Secret files, in memory. The proxies do not mount this directory, because an app's CADDYFILE
      # could serve its contents.
      - /run/covey-secrets:/run/covey-secrets
      - /etc/covey:/etc/covey:ro
      - /etc/covey/consul/cluster:/etc/covey/consul/cluster
      - /var/lib/covey:/var/lib/covey
      # With rslave, a volume store that the host mounts later also appears in the container.
      - /var/lib/buttervolume:/var/lib/buttervolume:rslave
      # The peer reads image layers from Docker's storage to send them to other nodes. With rslave,
      # an unmount on the host also applies in the container.
      - /var/lib/docker:/var/lib/docker:ro,rslave
      - /var/lib/containerd:/var/lib/containerd:ro,rslave
      # `covey node doctor` checks that the volume store's file is not sparse. The file itself cannot be
      # mounted, because not every node has one.
      - /var/lib:/run/host/var/lib:ro,rslave
      # The peer limits the resources of tenant builds with cgroups.
      - /sys/fs/cgroup:/run/cgroup
      # Same path as on the host, because the apps' compose files bind-mount files from it.
      - /deploy:/deploy
      - /srv:/srv
      # The peer saves and resets Consul's data when it changes the agent's role or recovers the
      # cluster.
      - consul:/consul/data
      # Caddy's certificates, at the same path as in Caddy. The peer copies them when an app moves.
      - caddy-data:/data

networks:
  cluster_default:
    external: true

volumes:
  consul:
  caddy-config:
  caddy-data:
