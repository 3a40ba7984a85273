# Runs the guest book on all nodes, with examples/postgres-cluster as its database.
# Use this file instead of docker-compose.yml.
services:
  web:
    build: web
    restart: unless-stopped
    labels:
      covey.nodes: all
    # Every node forwards port 5432 to the database leader.
    extra_hosts: ["db:host-gateway"]
    environment:
      CADDYFILE: |
        http://guestbook.lab, https://guestbook.lab {
            reverse_proxy http://$CONTAINER:8000
        }
      # A secret with the connection URL that `database guestbook` prints in the database cluster.
      DATABASE:
    healthcheck:
      test:
        [
          "CMD",
          "python3",
          "-c",
          "import urllib.request as u; u.urlopen('http://127.0.0.1:8000/health', timeout=2)",
        ]
      interval: 2s
      timeout: 3s
      retries: 30
    networks:
      - cluster_default

networks:
  cluster_default:
    external: true
