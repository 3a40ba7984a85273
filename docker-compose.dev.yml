# A single-node cluster for development:
#   sudo node/install.sh --interface eth0 --insecure
#   docker compose -f docker-compose.yml -f docker-compose.dev.yml up -d --build
# After you change the sources, run the same command again. It takes seconds.
services:
  consul:
    restart: "no"
  haproxy:
    restart: "no"
  caddy:
    restart: "no"
  peer:
    restart: "no"
    environment:
      COVEY_CERTIFICATES: internal
      COVEY_LOG_LEVEL: debug
      # Leave the developer's images and build cache alone.
      ON_COVEY_NODE: "0"
