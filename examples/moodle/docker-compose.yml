# Moodle on PostgreSQL, with Debian's Apache and PHP and Moodle from its upstream repository.
services:
  web:
    build: web
    restart: unless-stopped
    ports:
      - "127.0.0.1:8080:80"
    environment:
      SITE: ${SITE}
    volumes:
      - files:/var/moodledata
    secrets: [db-password, admin-password]
    depends_on:
      db: { condition: service_healthy }
    healthcheck:
      test:
        ["CMD", "curl", "-fsS", "-o", "/dev/null", "-H", "Host: ${SITE}", "http://127.0.0.1/login/index.php"]
      interval: 5s
      timeout: 10s
      # The first start initializes the database. A start with a newer Moodle version upgrades it.
      start_period: 15m
      retries: 12

  db:
    image: postgres:17
    restart: unless-stopped
    # Time to flush all data to disk. A killed database needs crash recovery at the next start.
    stop_grace_period: 1m
    environment:
      POSTGRES_DB: moodle
      POSTGRES_USER: moodle
      POSTGRES_PASSWORD_FILE: /run/secrets/db-password
    volumes:
      - dbdata:/var/lib/postgresql/data
    secrets: [db-password]
    healthcheck:
      test: ["CMD", "pg_isready", "--quiet", "--username=moodle", "--host=127.0.0.1"]
      interval: 2s
      timeout: 5s
      retries: 60

x-covey:
  cron:
    # Run every minute, as Moodle recommends.
    jobs:
      schedule: "* * * * *"
      service: web
      command:
        [setpriv, --reuid=www-data, --regid=www-data, --init-groups, php, /var/www/moodle/admin/cli/cron.php]

volumes:
  dbdata:
  # Files that teachers and students upload.
  files:

secrets:
  db-password: { environment: DB_PASSWORD }
  admin-password: { environment: ADMIN_PASSWORD }
