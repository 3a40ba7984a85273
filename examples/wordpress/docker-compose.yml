# WordPress on MariaDB, both from Debian packages.
services:
  web:
    build: web
    restart: unless-stopped
    ports:
      - "127.0.0.1:8080:80"
    environment:
      SITE: ${SITE}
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
  uploads:
  # The database password and the session cookie key, generated at the first start.
  secret:
    labels:
      # The volume moves with the app, but `covey app migrate` does not copy it to another app.
      com.github.mlfmonde.cluster.nonmigrable: "true"
