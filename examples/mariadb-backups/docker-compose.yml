# Point-in-time recovery for the databases of examples/mariadb-cluster.
services:
  backups:
    build: backups
    restart: unless-stopped
    stop_grace_period: 1m
    # This node forwards port 3306 to the database leader.
    extra_hosts: ["db:host-gateway"]
    environment:
      # The number of daily full copies to keep, along with all changes since the oldest one.
      DAYS: 7
    volumes:
      - copies:/copies
    secrets: [db-password]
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
  # The password that `database --backups` prints in the database cluster.
  db-password: { external: true }
