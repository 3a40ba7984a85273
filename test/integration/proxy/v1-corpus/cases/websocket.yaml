a command as a server:
  caddyfile: |
    root /srv/site
    websocket /cat "cat"
  refused: 'the Caddy 1 directive "websocket" is not supported'
