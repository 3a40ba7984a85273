# Substitute for eclipse-mosquitto, with its user, directories and volumes.
FROM debian:trixie-slim
RUN groupadd --gid 1883 mosquitto \
 && useradd --system --uid 1883 --gid 1883 mosquitto \
 && apt-get update \
 && apt-get install -y --no-install-recommends mosquitto mosquitto-clients \
 && rm -rf /var/lib/apt/lists/* \
 && install -d -o 1883 -g 1883 /mosquitto/config /mosquitto/data /mosquitto/log
COPY entrypoint.sh /usr/local/bin/entrypoint.sh
VOLUME ["/mosquitto/data", "/mosquitto/log"]
EXPOSE 1883
ENTRYPOINT ["sh", "/usr/local/bin/entrypoint.sh"]
CMD ["mosquitto", "-c", "/mosquitto/config/mosquitto.conf"]
