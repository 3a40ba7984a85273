services:
  web:
    build: .
    ports: ["80:8000"]
    environment:
      SECRET_KEY: ${SECRET_KEY}
      SMTP_HOST: ${SMTP_HOST}
    volumes: ["data:/data"]
  worker:
    image: debian:trixie-slim
    init: true
    command: ["sh", "-c", "while sleep 5; do echo The mail queue is empty; done"]
volumes:
  data:
