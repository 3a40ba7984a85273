services:
  node-red:
    image: nodered/node-red:covey-lab
    restart: unless-stopped
    environment:
      TZ: ${TZ:-UTC}
    volumes:
      - ./data:/data
    networks: [proxy]
    labels:
      - traefik.enable=true
      - traefik.http.routers.flows.rule=Host(`flows.apps.lab`)
      - traefik.http.routers.flows.entrypoints=websecure
      - traefik.http.routers.flows.tls.certresolver=letsencrypt
      - traefik.http.routers.flows.middlewares=editors
      - traefik.http.middlewares.editors.basicauth.users=operator:$$2y$$05$$UPoOqa4vief5E0bnF/Caw.Q3jS1pULa8pEGDeM4E6G9hh./Mv8esm
      - traefik.http.services.flows.loadbalancer.server.port=1880
networks:
  proxy:
    external: true
