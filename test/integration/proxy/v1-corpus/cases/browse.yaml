lists of files:
  caddyfile: |
    root /srv/site
    browse /docs
  refused: 'the Caddy 1 directive "browse" is not supported'
