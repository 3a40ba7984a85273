# A MariaDB Galera cluster on several nodes. Set ${NODES} in .env.
services:
  db:
    build: mariadb
    restart: unless-stopped
    # Members use their node's address and connect to its local Consul agent.
    network_mode: host
    stop_grace_period: 1m
    labels:
      covey.nodes: ${NODES}
      # A majority of the members must stay up. covey updates one at a time, and the leader last.
      covey.quorum: "on"
    environment:
      # Every node forwards port 3306 to the same member, the leader, because concurrent writes to
      # several members cause deadlocks. The port is bound to Docker's bridge, for containers.
      HAPROXY: |
        mariadb:
          frontend: { mode: tcp, bind: ["ipv4@host.docker.internal:3306"] }
          backends:
            - name: mariadb
              port: 3307
              peer_port: 3307
              options: [option httpchk OPTIONS /leader]
              server_option: check port 3308 inter 1s fastinter 300ms fall 2 rise 1 on-marked-down shutdown-sessions
    volumes:
      - data:/var/lib/mysql
    secrets: [password, consul-token]
    healthcheck:
      test: ["CMD", "healthy"]
      interval: 2s
      timeout: 5s
      start_period: 10m
      retries: 15

volumes:
  data:
    driver: anybox/buttervolume:latest
    labels:
      # Each member has its own volume, and Galera replicates the data.
      covey.replicate: "off"
      # Retention of the hourly snapshots on each node. Use backups for older data.
      covey.retention: 1h:1d:1w

secrets:
  # The members authenticate each other with this password.
  password: { external: true }
  # The members use Consul to elect the leader, and to choose which one bootstraps the cluster after
  # all of them were stopped.
  consul-token: { external: true }
