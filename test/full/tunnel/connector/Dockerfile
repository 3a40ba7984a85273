FROM debian:trixie-slim
COPY connector.pl /srv/
CMD ["perl", "/srv/connector.pl"]
