# Point-in-time recovery for the databases of examples/postgres-cluster.
services:
  backups:
    build: backups
    restart: unless-stopped
    # This node forwards port 5432 to the database leader.
    extra_hosts: ["db:host-gateway"]
    environment:
      # The number of daily base backups to keep, along with all WAL since the oldest one.
      DAYS: 7
    volumes:
      - copies:/copies
    secrets: [database-url]
    healthcheck:
      test: ["CMD", "healthy"]
      interval: 5s
      timeout: 10s
      start_period: 30m

volumes:
  copies:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: 5m

secrets:
  # The connection URL that `database --backups` prints in the database cluster.
  database-url: { external: true }
