FROM debian:trixie-slim
COPY server.pl settings.conf /srv/
RUN perl -c /srv/server.pl
CMD ["perl", "/srv/server.pl"]
