# WordPress on MariaDB, both from Debian packages. Set ${SITE} in .env.
services:
  web:
    build: web
    restart: unless-stopped
    environment:
      SITE: ${SITE}
      CADDYFILE: |
        https://${SITE} {
            reverse_proxy http://$CONTAINER:80
        }
    volumes:
      - uploads:/var/lib/wordpress/wp-content/uploads
      - secret:/secret
    depends_on:
      db:
        condition: service_healthy
    healthcheck:
      # WordPress responds with 500 if it cannot reach its database.
      test: ["CMD", "curl", "-fsS", "-o", "/dev/null", "http://127.0.0.1/wp-login.php"]
      interval: 5s
      timeout: 5s
      retries: 12
    networks:
      - default
      - cluster_default

  db:
    build: db
    restart: unless-stopped
    # Time to flush all data to disk. A killed database needs crash recovery at the next start.
    stop_grace_period: 1m
    volumes:
      - dbdata:/var/lib/mysql
      - secret:/secret
    healthcheck:
      test: ["CMD", "mariadb-admin", "ping", "--silent"]
      interval: 2s
      timeout: 5s
      retries: 60

volumes:
  dbdata:
    driver: anybox/buttervolume:latest
    labels:
      # Replicate to the slave every five minutes. The default is every hour.
      covey.replicate: 5m
  uploads:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: 5m
  # The database password and the session cookie key, generated at the first start.
  secret:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: 5m
      # The volume moves with the app, but `covey migrate` does not copy it to another branch.
      com.github.mlfmonde.cluster.nonmigrable: "true"

networks:
  cluster_default:
    external: true
