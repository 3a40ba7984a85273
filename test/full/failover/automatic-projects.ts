// The two projects of automatic.test.ts.
import { NOTES_DOCKERFILE } from '../../e2e/up/notes-project.ts';

export const HOST_PATH = '/opt/picky';

/** Starts only on a node that has `HOST_PATH`. Its other mounts come with the release. */
export const PICKY_FILES = {
  '.env': 'PASSWORD=picky-4711\n',
  'compose.yaml': `services:
  web:
    build: .
    restart: unless-stopped
    env_file: .env
    ports: ["80:8000"]
    volumes: ["${HOST_PATH}:/conf:ro", "./release:/release:ro", "./.env:/srv/.env:ro", "data:/data"]
volumes:
  data:
`,
};

/** The file /data/broken makes the task fail, the worker crash and the database unhealthy. */
export const FRAGILE_FILES = {
  '.env': 'ROUND=1\n',
  Dockerfile: NOTES_DOCKERFILE,
  'compose.yaml': `x-service: &service
  build: .
  init: true
  volumes: ["data:/data"]
services:
  db:
    <<: *service
    command: sleep infinity
    healthcheck: { test: "test ! -e /data/broken", interval: 1s, retries: 2 }
  task:
    <<: *service
    command: test ! -e /data/broken
  worker:
    <<: *service
    restart: unless-stopped
    command: sh -c "test ! -e /data/broken && exec sleep infinity"
  web:
    <<: *service
    ports: ["80:8000"]
    environment: { ROUND: "\${ROUND}" }
    depends_on:
      db: { condition: service_healthy }
      task: { condition: service_completed_successfully }
volumes:
  data:
`,
};
