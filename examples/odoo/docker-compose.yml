# Odoo on PostgreSQL, from the official images.
services:
  web:
    image: odoo:18
    restart: unless-stopped
    ports:
      - "127.0.0.1:8069:8069"
      # The chat's WebSocket, under /websocket.
      - "127.0.0.1:8072:8072"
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
  # Attachments and login sessions.
  data:

secrets:
  db-password: { environment: DB_PASSWORD }
