FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends libdbd-pg-perl && rm -rf /var/lib/apt/lists/*
COPY web.pl /srv/
CMD ["perl", "/srv/web.pl"]
