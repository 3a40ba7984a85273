a command at the start:
  caddyfile: |
    root /srv/site
    on startup true
  refused: 'the Caddy 1 directive "on" is not supported'
