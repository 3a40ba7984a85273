# A guest book: a small web app with its own PostgreSQL, written as for a single machine.
# The settings for covey are CADDYFILE, the network cluster_default and the volume's driver.
services:
  web:
    build: web
    restart: unless-stopped
    environment:
      CADDYFILE: |
        http://guestbook.lab, https://guestbook.lab {
            reverse_proxy http://$CONTAINER:8000
        }
      DATABASE: postgresql://guestbook:guestbook@db/guestbook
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
    networks:
      - default
      - cluster_default

  db:
    build: db
    restart: unless-stopped
    environment:
      POSTGRES_USER: guestbook
      POSTGRES_PASSWORD: guestbook
    volumes:
      - dbdata:/var/lib/postgresql
    healthcheck:
      test: ["CMD", "pg_isready", "-h", "127.0.0.1", "-U", "guestbook"]
      interval: 2s
      timeout: 3s
      retries: 30

volumes:
  dbdata:
    driver: anybox/buttervolume:latest
    labels:
      # Replicate to the slave every 10 seconds. The default is every hour.
      covey.replicate: 10s

networks:
  cluster_default:
    external: true
