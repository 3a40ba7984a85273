services:
  miniflux:
    image: miniflux/miniflux:covey-lab
    restart: unless-stopped
    ports:
      - "80:8080"
    environment:
      TZ: ${TZ:-UTC}
      DATABASE_URL: postgres://reader:${DB_PASSWORD}@db/reader?sslmode=disable
      RUN_MIGRATIONS: "1"
      CREATE_ADMIN: "1"
      ADMIN_USERNAME: operator
      ADMIN_PASSWORD: ${ADMIN_PASSWORD}
    depends_on:
      db:
        condition: service_healthy
    healthcheck:
      test: ["CMD", "/usr/bin/miniflux", "-healthcheck", "auto"]
  db:
    image: postgres:17-covey-lab
    restart: unless-stopped
    environment:
      POSTGRES_USER: reader
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    volumes:
      - database:/var/lib/postgresql/data
    healthcheck:
      test: ["CMD", "pg_isready", "-U", "reader"]
      interval: 10s
      start_period: 30s
volumes:
  database:
