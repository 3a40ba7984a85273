# Nextcloud on PostgreSQL, from the official images. Set ${SITE} in .env.
services:
  web:
    image: nextcloud:31-apache
    restart: unless-stopped
    environment:
      SITE: ${SITE}
      POSTGRES_HOST: db
      POSTGRES_DB: nextcloud
      POSTGRES_USER: nextcloud
      POSTGRES_PASSWORD_FILE: /run/secrets/db-password
      REDIS_HOST: redis
      NEXTCLOUD_ADMIN_USER: admin
      NEXTCLOUD_ADMIN_PASSWORD_FILE: /run/secrets/admin-password
      NEXTCLOUD_TRUSTED_DOMAINS: ${SITE}
      # Caddy terminates TLS and connects from an address in a Docker network.
      OVERWRITEPROTOCOL: https
      OVERWRITECLIURL: https://${SITE}
      TRUSTED_PROXIES: 172.16.0.0/12 192.168.0.0/16
      # Allow 10 GB per request. Nextcloud's clients upload larger files in chunks.
      PHP_UPLOAD_LIMIT: 10G
      APACHE_BODY_LIMIT: "0"
      CADDYFILE: |
        https://${SITE} {
            redir /.well-known/carddav /remote.php/dav/ 301
            redir /.well-known/caldav /remote.php/dav/ 301
            reverse_proxy http://$CONTAINER:80
        }
    volumes:
      - html:/var/www/html
    secrets: [db-password, admin-password]
    depends_on:
      db: { condition: service_healthy }
      redis: { condition: service_started }
    healthcheck:
      # Nextcloud responds only to requests for a trusted domain.
      test: ["CMD", "curl", "-fsS", "-o", "/dev/null", "-H", "Host: ${SITE}", "http://127.0.0.1/status.php"]
      interval: 5s
      timeout: 5s
      # The first start and every upgrade copy the code into the volume and set up the database.
      start_period: 15m
      retries: 12
    networks:
      - default
      - cluster_default

  db:
    image: postgres:17
    restart: unless-stopped
    # Time to flush all data to disk. A killed database needs crash recovery at the next start.
    stop_grace_period: 1m
    environment:
      POSTGRES_DB: nextcloud
      POSTGRES_USER: nextcloud
      POSTGRES_PASSWORD_FILE: /run/secrets/db-password
    volumes:
      - dbdata:/var/lib/postgresql/data
    secrets: [db-password]
    healthcheck:
      test: ["CMD", "pg_isready", "--quiet", "--username=nextcloud", "--host=127.0.0.1"]
      interval: 2s
      timeout: 5s
      retries: 60

  # Stores file locks and the cache, which do not need to persist.
  redis:
    image: redis:7-alpine
    restart: unless-stopped
    command: redis-server --save ""
    tmpfs: ["/data:size=64m"]

x-covey:
  cron:
    jobs:
      schedule: "*/5 * * * *"
      service: web
      command: [su, -s, /bin/sh, -c, "php -f /var/www/html/cron.php", www-data]

volumes:
  dbdata:
    driver: anybox/buttervolume:latest
    labels:
      # Replicate to the slave every five minutes. The default is every hour.
      covey.replicate: 5m
  # Nextcloud's code, its configuration and all user files.
  html:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: 5m

secrets:
  db-password: { external: true }
  admin-password: { external: true }

networks:
  cluster_default:
    external: true
