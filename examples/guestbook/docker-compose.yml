# A guest book: a small web app with its own PostgreSQL. Nothing in this file is specific to covey.
services:
  web:
    build: web
    restart: unless-stopped
    ports:
      - "8000:8000"
    environment:
      DATABASE: postgresql://guestbook:${DB_PASSWORD:-guestbook}@db/guestbook
    depends_on:
      db:
        condition: service_healthy
    healthcheck:
      test:
        [
          "CMD",
          "python3",
          "-c",
          "import urllib.request as u; u.urlopen('http://127.0.0.1:8000/health', timeout=2)",
        ]
      interval: 2s
      timeout: 3s
      retries: 30

  db:
    build: db
    restart: unless-stopped
    environment:
      POSTGRES_USER: guestbook
      POSTGRES_PASSWORD: ${DB_PASSWORD:-guestbook}
    volumes:
      - ./data:/var/lib/postgresql
    healthcheck:
      test: ["CMD", "pg_isready", "-h", "127.0.0.1", "-U", "guestbook"]
      interval: 2s
      timeout: 3s
      retries: 30
