of plain HTTP:
  caddyfile: |
    root /srv/site
    tls off
  visits:
    - /page.txt
with protocols and ciphers:
  caddyfile: |
    root /srv/site
    tls {
      protocols tls1.2 tls1.3
    }
  refused: 'a Caddy 1 "tls" is supported only with one or two arguments and no block'
