# Odoo on PostgreSQL, from the official images. Set ${SITE} in .env.
services:
  web:
    image: odoo:18
    restart: unless-stopped
    # Workers handle requests in parallel. Use two per CPU, plus one. A separate process serves
    # long-lived connections, such as the chat. Odoo creates the database at the first start.
    command:
      - odoo
      - --database=odoo
      - --without-demo=all
      - --no-database-list
      - --proxy-mode
      - --workers=5
      - --max-cron-threads=1
    environment:
      HOST: db
      USER: odoo
      PASSWORD_FILE: /run/secrets/db-password
      CADDYFILE: |
        https://${SITE} {
            reverse_proxy /websocket* http://$CONTAINER:8072
            reverse_proxy http://$CONTAINER:8069
        }
    volumes:
      - data:/var/lib/odoo
    secrets: [db-password]
    depends_on:
      db: { condition: service_healthy }
    healthcheck:
      test: ["CMD", "curl", "-fsS", "-o", "/dev/null", "http://127.0.0.1:8069/web/health"]
      interval: 5s
      timeout: 5s
      # The first start initializes the database.
      start_period: 5m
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
      POSTGRES_DB: postgres
      POSTGRES_USER: odoo
      POSTGRES_PASSWORD_FILE: /run/secrets/db-password
    volumes:
      - dbdata:/var/lib/postgresql/data
    secrets: [db-password]
    healthcheck:
      test: ["CMD", "pg_isready", "--quiet", "--username=odoo", "--host=127.0.0.1"]
      interval: 2s
      timeout: 5s
      retries: 60

volumes:
  dbdata:
    driver: anybox/buttervolume:latest
    labels:
      # Replicate to the slave every five minutes. The default is every hour.
      covey.replicate: 5m
  # Attachments and login sessions.
  data:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: 5m

secrets:
  db-password: { external: true }

networks:
  cluster_default:
    external: true
