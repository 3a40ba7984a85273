/** The template of the project, whose server is described in `server.pl`. */
export const NOTES_TEMPLATE = 'test/e2e/app';

/** The image declares a volume that the compose file does not mention. */
export const NOTES_DOCKERFILE = `FROM debian:trixie-slim
COPY server.pl release /srv/
VOLUME /state
STOPSIGNAL SIGTERM
CMD ["perl", "/srv/server.pl"]
`;

/** An ordinary compose file with every kind of data, and nothing that refers to covey. */
export const notesCompose = (ports = '["80:8000"]'): string => `services:
  web:
    build: .
    container_name: notes
    restart: unless-stopped
    ports: ${ports}
    environment:
      DATABASE_URL: postgres://notes:\${PASSWORD}@db/notes
    volumes:
      - ./data:/data
      - uploads:/uploads
      - /scratch
volumes:
  uploads:
`;

export const DATA_DIRECTORIES = ['/uploads', '/scratch', '/state'];
