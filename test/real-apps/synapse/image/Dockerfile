# Substitute for matrixdotorg/synapse, with its user, data directory, commands and health check.
FROM debian:trixie-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends curl python3-venv \
 && rm -rf /var/lib/apt/lists/* \
 && python3 -m venv /opt/synapse \
 && /opt/synapse/bin/pip install --no-cache-dir --disable-pip-version-check matrix-synapse==1.163.2
ENV PATH=/opt/synapse/bin:$PATH
COPY offline.yaml /etc/synapse/offline.yaml
COPY entrypoint.sh /usr/local/bin/entrypoint.sh
EXPOSE 8008 8009 8448
HEALTHCHECK --start-period=5s --interval=15s --timeout=5s CMD ["curl", "-fsS", "http://127.0.0.1:8008/health"]
ENTRYPOINT ["sh", "/usr/local/bin/entrypoint.sh"]
