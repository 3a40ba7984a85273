# MediaWiki on PostgreSQL, both from Debian packages.
services:
  web:
    build: web
    restart: unless-stopped
    ports:
      - "127.0.0.1:8080:80"
    environment:
      SITE: ${SITE}
    volumes:
      - images:/var/lib/mediawiki/images
      - secret:/secret
    depends_on:
      db:
        condition: service_healthy
    healthcheck:
      # Request the page and edit counts, which come from the database.
      test:
        [
          "CMD",
          "curl",
          "-fsS",
          "-o",
          "/dev/null",
          "http://127.0.0.1/api.php?action=query&meta=siteinfo&siprop=statistics",
        ]
      interval: 5s
      timeout: 5s
      # The first start initializes the database.
      start_period: 90s
      retries: 6

  db:
    build: db
    restart: unless-stopped
    # Time to flush all data to disk. A killed database needs crash recovery at the next start.
    stop_grace_period: 1m
    volumes:
      - dbdata:/var/lib/postgresql
      - secret:/secret
    healthcheck:
      test: ["CMD", "pg_isready", "--quiet", "--host=127.0.0.1"]
      interval: 2s
      timeout: 5s
      retries: 60

volumes:
  dbdata:
  images:
  # The database password and the session key, generated at the first start.
  secret:
    labels:
      # The volume moves with the app, but `covey app migrate` does not copy it to another app.
      com.github.mlfmonde.cluster.nonmigrable: "true"
