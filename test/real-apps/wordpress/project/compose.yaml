# /var/www/html has no entry here: only the image declares that volume.
services:
  wordpress:
    image: wordpress:6-covey-lab
    restart: always
    ports:
      - "80:80"
    environment:
      TZ: ${TZ:-UTC}
      WORDPRESS_DB_HOST: db
      WORDPRESS_DB_NAME: wordpress
      WORDPRESS_DB_USER: wordpress
      WORDPRESS_DB_PASSWORD: ${DB_PASSWORD}
  db:
    image: mariadb:11-covey-lab
    restart: always
    environment:
      MARIADB_DATABASE: wordpress
      MARIADB_USER: wordpress
      MARIADB_PASSWORD: ${DB_PASSWORD}
    volumes:
      - db_data:/var/lib/mysql
volumes:
  db_data:
