files sent unasked:
  caddyfile: |
    root /srv/site
    push / /style.css
  refused: 'the Caddy 1 directive "push" is not supported'
