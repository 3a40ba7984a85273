services:
  web:
    build: .
    restart: unless-stopped
    environment:
      CADDYFILE: |
        http://${SITE}, https://${SITE} {
            reverse_proxy http://$CONTAINER:8000
        }
    networks: [cluster_default]
  writer:
    build: .
    command: ["perl", "/srv/writer.pl", "/data", "${MIB}", "${FILES}"]
    restart: unless-stopped
    volumes: ["data:/data"]
volumes:
  data:
    driver: anybox/buttervolume:latest
networks:
  cluster_default:
    external: true
