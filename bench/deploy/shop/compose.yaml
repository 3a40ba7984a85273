services:
  web:
    build: .
    restart: unless-stopped
    ports: ["18090:8000"]
    depends_on:
      db: { condition: service_healthy }
  db:
    image: postgres:covey-bench
    restart: unless-stopped
    environment: { POSTGRES_USER: shop, POSTGRES_PASSWORD: only-for-the-bench }
    volumes: ["data:/var/lib/postgresql/data"]
    # Docker's default interval of 30 s applies.
    healthcheck:
      test: ["CMD", "pg_isready", "-h", "127.0.0.1"]
volumes:
  data:
