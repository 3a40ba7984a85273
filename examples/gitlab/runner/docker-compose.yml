# A runner for GitLab CI, from the official image. Set ${SITE} in .env.
services:
  # A separate Docker daemon that runs jobs and builds images, independent of the node's daemon.
  docker:
    image: docker:28-dind
    restart: unless-stopped
    # Docker in Docker requires this. See README.md for the security implications.
    privileged: true
    # An explicit command keeps the daemon from also listening on a TCP port.
    command: [dockerd, "--host=unix:///run/build/docker.sock"]
    environment:
      DOCKER_HOST: unix:///run/build/docker.sock
    # These limits apply to all jobs combined.
    cpus: 2
    mem_limit: 4g
    volumes:
      - socket:/run/build
      - images:/var/lib/docker
    healthcheck:
      test: ["CMD", "docker", "info"]
      interval: 10s
      timeout: 10s
      start_period: 1m

  runner:
    image: gitlab/gitlab-runner:v18.0.0
    restart: unless-stopped
    init: true
    depends_on:
      docker: { condition: service_healthy }
    environment:
      CI_SERVER_URL: https://${SITE}
      DOCKER_HOST: unix:///run/build/docker.sock
    # The runner registers at every start, so that its token is never stored in a volume. Jobs get
    # the same Docker socket, for `docker build`.
    entrypoint: ["/bin/sh", "-ec"]
    command:
      - |
        CI_SERVER_TOKEN="$$(cat /run/secrets/runner-token)" gitlab-runner register --non-interactive \
          --executor docker --docker-image docker:28-cli \
          --docker-volumes /cache --docker-volumes /run/build/docker.sock:/var/run/docker.sock
        exec gitlab-runner run --working-directory /home/gitlab-runner
    volumes:
      - socket:/run/build
      - { type: tmpfs, target: /etc/gitlab-runner }
      - { type: tmpfs, target: /home/gitlab-runner }
    secrets: [runner-token]

volumes:
  # These volumes are not replicated. On another node, the runner pulls and builds its images again.
  images:
  socket:

secrets:
  runner-token: { external: true }
