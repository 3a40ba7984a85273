# Substitute for python. It also has the project's requirements, so that a build downloads nothing.
FROM debian:trixie-slim
RUN apt-get update \
 && apt-get install -y --no-install-recommends gunicorn python-is-python3 python3-django python3-psycopg \
 && rm -rf /var/lib/apt/lists/*
CMD ["python"]
