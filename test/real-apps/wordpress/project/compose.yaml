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
  db:
    image: mariadb:covey-lab
    restart: always
    volumes:
      - db_data:/var/lib/mysql
      - secret:/secret
volumes:
  db_data:
  secret:
