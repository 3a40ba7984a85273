# Runs WordPress on all nodes, with examples/mariadb-cluster as its database.
# Use this file instead of docker-compose.yml.
services:
  web:
    build: web
    restart: unless-stopped
    # Every node serves pages. Uploads and requests for images are forwarded to the app's master,
    # which stores the files.
    command: [apache2, -D, FOREGROUND, -D, EVERYWHERE]
    labels:
      covey.nodes: all
    # Every node forwards `db` to the database leader, and `files.${SITE}` to the app's master.
    extra_hosts: ["db:host-gateway", "files.${SITE}:host-gateway"]
    environment:
      SITE: ${SITE}
      DB_TLS: "on"
      CADDYFILE: |
        https://${SITE} {
            reverse_proxy http://$CONTAINER:80
        }
    secrets: &secrets # The password that `database wordpress` prints in the database cluster.
      - { source: db-password, target: /secret/db-password }
      # The session cookie key, which must be the same on all nodes.
      - { source: cookie-key, target: /secret/cookie-key }
    healthcheck: &health # WordPress responds with 500 if it cannot reach its database.
      test: ["CMD", "curl", "-fsS", "-o", "/dev/null", "http://127.0.0.1/wp-login.php"]
      interval: 5s
      timeout: 5s
      retries: 12
    networks: [cluster_default]

  files:
    build: web
    restart: unless-stopped
    extra_hosts: ["db:host-gateway"]
    environment:
      SITE: ${SITE}
      DB_TLS: "on"
      CADDYFILE: |
        http://files.${SITE} {
            reverse_proxy http://$CONTAINER:80
        }
    volumes:
      - uploads:/var/lib/wordpress/wp-content/uploads
    secrets: *secrets
    healthcheck: *health
    networks: [cluster_default]

volumes:
  uploads:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: 5m

secrets:
  db-password: { external: true }
  cookie-key: { external: true }

networks:
  cluster_default:
    external: true
