# A PostgreSQL cluster on several nodes, managed by Patroni. Set ${NODES} in .env.
services:
  db:
    build: postgres
    restart: unless-stopped
    # Members use their node's address and connect to its local Consul agent.
    network_mode: host
    # The commands `database` and `leader` connect to the leader in the same way as apps.
    extra_hosts: ["db:host-gateway"]
    # Parallel queries need more shared memory than Docker's 64 MB. This is a limit, not a reservation.
    shm_size: 1g
    # Time to flush all data to disk and to let another member become the leader.
    stop_grace_period: 1m
    labels:
      covey.nodes: ${NODES}
      # A majority of the members must stay up. covey updates one at a time, and the leader last.
      covey.quorum: "on"
    environment:
      # Every node forwards port 5432 to the current leader.
      # The port is bound to Docker's bridge, so that only containers can reach it.
      HAPROXY: |
        postgres:
          frontend: { mode: tcp, bind: ["ipv4@host.docker.internal:5432"] }
          backends:
            - name: postgres
              port: 5433
              peer_port: 5433
              options: [option httpchk OPTIONS /primary]
              server_option: check port 8008 check-ssl verify none inter 1s fastinter 300ms fall 2 rise 1 on-marked-down shutdown-sessions
    volumes:
      - data:/var/lib/postgresql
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
      # Each member has its own volume, and PostgreSQL replicates the data.
      covey.replicate: "off"
      # Retention of the hourly snapshots on each node. Use backups for older data.
      covey.retention: 1h:1d:1w

secrets:
  # The password of the user postgres. It is the same on all members.
  password: { external: true }
  # The members use Consul to elect the leader.
  consul-token: { external: true }
