an address of the machine:
  caddyfile: |
    root /srv/site
    bind 127.0.0.1
  refused: '"bind" is not allowed because covey sets it'
