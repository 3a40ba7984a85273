FROM debian:trixie-slim
COPY writer.pl /
ENTRYPOINT ["perl", "/writer.pl"]
