pages with actions in them:
  caddyfile: |
    root /srv/site
    templates /
  refused: 'the Caddy 1 directive "templates" is not supported'
