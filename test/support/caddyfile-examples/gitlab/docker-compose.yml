# GitLab and its image registry, from the official image. Set ${SITE} in .env.
services:
  web:
    image: gitlab/gitlab-ce:18.0.0-ce.0
    restart: unless-stopped
    shm_size: 256m
    # The database runs in the same container and needs time to shut down.
    stop_grace_period: 2m
    environment:
      GITLAB_OMNIBUS_CONFIG: |
        external_url 'https://${SITE}'
        registry_external_url 'https://registry.${SITE}'
        # Caddy terminates TLS.
        nginx['listen_port'] = 80
        nginx['listen_https'] = false
        registry_nginx['listen_port'] = 80
        registry_nginx['listen_https'] = false
        letsencrypt['enable'] = false
        gitlab_rails['gitlab_shell_ssh_port'] = 2222
        gitlab_rails['initial_root_password'] = File.read('/run/secrets/root-password').strip
        prometheus_monitoring['enable'] = false
      CADDYFILE: |
        https://${SITE}, https://registry.${SITE} {
            reverse_proxy http://$CONTAINER:80
        }
      HAPROXY: |
        gitlab-ssh:
          frontend: { mode: tcp, bind: ["*:2222"] }
          backends: [{ name: gitlab-ssh, port: 22, peer_port: 2222 }]
    volumes:
      - config:/etc/gitlab
      - data:/var/opt/gitlab
      - logs:/var/log/gitlab
    secrets: [root-password]
    healthcheck:
      test: ["CMD", "/opt/gitlab/bin/gitlab-healthcheck", "--fail", "--max-time", "10"]
      interval: 10s
      timeout: 15s
      # GitLab reconfigures itself at every start, which takes minutes.
      start_period: 15m
      retries: 6
    networks:
      - cluster_default

volumes:
  # Contains the keys that decrypt the encrypted values in the database.
  config:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: 5m
  # Repositories, the database, images and uploads.
  data:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: 5m
  # Logs are not replicated and do not move with the app.
  logs:

secrets:
  root-password: { external: true }

networks:
  cluster_default:
    external: true
