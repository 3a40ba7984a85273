x-environment: &environment
  DB_PASSWORD: ${DB_PASSWORD}
  SECRET_KEY: ${SECRET_KEY}

services:
  web:
    build: .
    restart: unless-stopped
    ports:
      - "8000:8000"
    environment:
      <<: *environment
      TZ: ${TZ:-UTC}
    depends_on:
      migrate:
        condition: service_completed_successfully
  worker:
    build: .
    command: django-admin count_letters
    restart: unless-stopped
    environment: *environment
    depends_on:
      migrate:
        condition: service_completed_successfully
  migrate:
    build: .
    command: django-admin migrate
    environment: *environment
    depends_on:
      db:
        condition: service_healthy
  db:
    image: postgres:17-covey-lab
    restart: unless-stopped
    environment:
      POSTGRES_USER: notes
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    volumes:
      - database:/var/lib/postgresql/data
    healthcheck:
      test: ["CMD", "pg_isready", "-U", "notes"]
volumes:
  database:
