services:
  mqtt:
    image: eclipse-mosquitto:covey-lab
    container_name: mqtt
    restart: unless-stopped
    environment:
      TZ: ${TZ:-UTC}
    ports:
      - "1883:1883"
      - "9001:9001"
    volumes:
      - ./config:/mosquitto/config:rw
      - ./data:/mosquitto/data:rw
      - ./log:/mosquitto/log:rw
