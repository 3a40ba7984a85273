# /var/www/html has no entry here: only the image declares that volume.
services:
  wordpress:
    image: wordpress:covey-lab
    restart: always
    ports:
      - "80:80"
    environment:
      - SITE=press.apps.lab
    volumes:
      - secret:/secret
    depends_on:
      db:
        condition: service_healthy
  db:
    image: mariadb:covey-lab
    restart: always
    volumes:
      - db_data:/var/lib/mysql
      - secret:/secret
    healthcheck:
      test: ["CMD", "mariadb-admin", "ping", "--silent"]
      interval: 2s
      retries: 60
volumes:
  db_data:
  secret:
