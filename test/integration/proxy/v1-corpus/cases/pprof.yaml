profiles:
  caddyfile: |
    root /srv/site
    pprof
  refused: 'the Caddy 1 directive "pprof" is not supported'
