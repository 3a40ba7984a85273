FROM debian:trixie-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends python3 python3-psycopg python3-pymysql \
 && rm -rf /var/lib/apt/lists/*
COPY server.py /
CMD ["python3", "/server.py"]
