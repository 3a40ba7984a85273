pages made of text:
  caddyfile: |
    root /srv/site
    markdown /
  refused: 'the Caddy 1 directive "markdown" is not supported'
