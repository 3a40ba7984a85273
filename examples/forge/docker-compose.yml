# A small forge: git over HTTPS and SSH, a repository browser and an image registry.
# Set ${SITE} in .env.
services:
  git:
    build: git
    restart: unless-stopped
    environment:
      SITE: ${SITE}
      CADDYFILE: |
        https://${SITE} {
            reverse_proxy http://$CONTAINER:8080
        }
      HAPROXY: |
        forge-ssh:
          frontend: { mode: tcp, bind: ["*:2222"] }
          backends: [{ name: forge-ssh, port: 22, peer_port: 2222 }]
    volumes:
      - repositories:/srv/git
    secrets: [users]
    healthcheck:
      # This unauthenticated request gets a 401, which is enough to show that the server is up.
      test: ["CMD", "curl", "--silent", "--output", "/dev/null", "http://127.0.0.1:8080/"]
      interval: 2s
      timeout: 5s
      retries: 15
    networks:
      - cluster_default

  registry:
    build: registry
    restart: unless-stopped
    environment:
      CADDYFILE: |
        https://registry.${SITE} {
            reverse_proxy http://$CONTAINER:5000
        }
    volumes:
      - images:/var/lib/registry
    secrets: [users]
    networks:
      - cluster_default

volumes:
  # Also stores the SSH host key and the users' public keys.
  repositories:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: 1m
  images:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: 5m

secrets:
  # One NAME:PASSWORD line per user.
  users: { external: true }

networks:
  cluster_default:
    external: true
