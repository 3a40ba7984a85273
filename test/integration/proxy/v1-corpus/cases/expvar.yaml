variables:
  caddyfile: |
    root /srv/site
    expvar /vars
  refused: 'the Caddy 1 directive "expvar" is not supported'
