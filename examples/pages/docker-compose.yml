# Serves covey's web UI on a public host name, through any node. Set ${SITE} and ${NODES} in .env.
services:
  web:
    build: web
    restart: unless-stopped
    environment:
      NODES: ${NODES}
      CADDYFILE: |
        https://${SITE} {
            reverse_proxy http://$CONTAINER:8080
        }
    labels:
      covey.nodes: all
    networks:
      - cluster_default

networks:
  cluster_default:
    external: true
