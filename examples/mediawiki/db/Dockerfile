FROM debian:bookworm-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends postgresql \
 && rm -rf /var/lib/apt/lists/* /var/lib/postgresql/*
ENV PATH=/usr/lib/postgresql/15/bin:$PATH
COPY entrypoint.sh /usr/local/bin/entrypoint.sh
EXPOSE 5432
# Fast shutdown: PostgreSQL disconnects its clients and flushes all data to disk.
STOPSIGNAL SIGINT
CMD ["sh", "/usr/local/bin/entrypoint.sh"]
