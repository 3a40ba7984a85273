services:
  synapse:
    image: matrixdotorg/synapse:covey-lab
    build: ../image
    restart: unless-stopped
    environment:
      TZ: ${TZ:-UTC}
      SYNAPSE_SERVER_NAME: chat.apps.lab
    volumes:
      - ./files:/data
    ports:
      - "8008:8008"
