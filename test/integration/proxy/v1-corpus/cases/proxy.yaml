an application:
  caddyfile: |
    proxy / ONE
  visits:
    - /a/b?c=d
    - POST /a
    - "/?status=404"
    - "/?status=500"
    - "/?x-powered-by=me&server=mine&cache-control=no-cache"
one that wants to know the visitor:
  caddyfile: |
    proxy / http://ONE {
      transparent
      websocket
    }
  visits:
    - /a
    - "/a | X-Forwarded-Proto: https | X-Real-IP: 192.0.2.9"
    - "/a | Accept-Encoding: gzip | Authorization: Basic YTpi"
behind a balancer:
  caddyfile: |
    proxy / ONE {
      transparent
    }
  visits:
    - "/a | X-Forwarded-For: 192.0.2.9"
    - "/a | X-Forwarded-For: 192.0.2.9, 192.0.2.10"
  differs:
    - "/a | X-Forwarded-For: 192.0.2.9"
    - "/a | X-Forwarded-For: 192.0.2.9, 192.0.2.10"
nobody there:
  caddyfile: |
    proxy / DOWN
  visits:
    - /
    - POST /
  differs:
    - /
    - POST /
several, of which the longest path counts:
  caddyfile: |
    proxy / ONE
    proxy /api TWO {
      except /files /v1/
    }
  visits:
    - /
    - /api
    - /api/x
    - /API/x
    - /apis
    - /api/files
    - /api/v1
    - /api/v1/x
paths that change on the way:
  caddyfile: |
    proxy /api ONE/base {
      without /api
      transparent
    }
    proxy /shop http://ONE/shop2/ {
      transparent
    }
    proxy /plain ONE {
      without /plain
      transparent
    }
  visits:
    - /api
    - /api/
    - /api/x?y=1
    - /api/a%2Fb%20c
    - /API/x
    - /api//x
    - /%61pi/x
    - /shop/x
    - /plain
    - /plain/x/?y
    - /plainly
    - /else
  differs:
    - /%61pi/x
headers on the way up:
  caddyfile: |
    proxy / ONE {
      header_upstream Host inner.example.com
      header_upstream X-Was "{host}{uri}"
      header_upstream -X-Secret
      header_upstream +X-More more
      header_upstream X-Name "^Ms (.*)$" "$1"
      header_upstream X-Empty {>X-None}
    }
  visits:
    - "/a?b=c | X-Secret: 1 | X-More: some | X-Name: Ms Jones"
    - /a
headers on the way down:
  caddyfile: |
    proxy / ONE {
      transparent
      header_downstream X-By {host}
      header_downstream -X-Powered-By
      header_downstream +X-List two
      header_downstream X-Place "^http://inner(.*)$" "https://outer$1"
    }
  visits:
    - "/?x-powered-by=me&x-list=one&x-place=http://inner/a"
    - /
one after the other when it fails:
  caddyfile: |
    proxy / DOWN TWO {
      policy first
      fail_timeout 10s
      max_fails 1
      try_duration 2s
      try_interval 10ms
      max_conns 100
      keepalive 10
      timeout 3s
      fallback_delay 200ms
    }
  visits:
    - /
    - /again
a backup that is asked by a path:
  caddyfile: |
    proxy /a ONE {
      policy ip_hash
      health_check /health
      health_check_port 80
      health_check_interval 1h
      health_check_timeout 1s
    }
  visits:
    - /b
a certificate of its own:
  caddyfile: |
    proxy / https://ONE {
      ca_certificates /srv/site/ca.pem
    }
  refused: '"ca_certificates"'
a name of a service:
  caddyfile: |
    proxy / srv://app.example.com
  refused: "must be an http:// or https:// URL"
with the visitor's own words about the connection:
  caddyfile: |
    proxy / ONE {
      header_upstream Connection {>Connection}
      header_upstream Upgrade {>Upgrade}
      header_upstream X-Real-IP {remote}
      header_upstream X-Forwarded-For {remote}
      header_upstream X-Forwarded-Proto {scheme}
      header_upstream Host {host}
    }
  visits:
    - /a
    - "/a | X-Forwarded-For: 192.0.2.9"
paths that end in a slash:
  caddyfile: |
    proxy /api/ ONE {
      without /api/
      transparent
    }
    proxy /files/ TWO/store/ {
      without /files
      transparent
    }
  visits:
    - /api
    - /api/
    - /api/x/y
    - /files/a
    - /files/
    - /files
one that sets the visitor's address by itself:
  caddyfile: |
    proxy / ONE {
      transparent
      header_upstream X-Forwarded-For {>X-Forwarded-For}
      header_upstream X-Real-IP {>X-Forwarded-For}
      header_upstream X-Forwarded-Proto https
    }
  visits:
    - "/ | X-Forwarded-For: 192.0.2.9"
a site of many parts:
  caddyfile: |
    # comments stand anywhere
    proxy /api ONE { # also here
      transparent
      without /api
      header_upstream Authorization "Basic YTpi"
      header_downstream Access-Control-Allow-Origin "https://{host}"
      header_downstream -Server
    }
    proxy /socket ONE {
      websocket
      transparent
    }
    proxy /shop/ TWO { transparent }
    root /srv/site
    header /api Cache-Control "no-cache, no-store"
    gzip
  visits:
    - /api/items/?x=1
    - "/api/items?cache-control=public&access-control-allow-origin=*"
    - /socket
    - /shop
    - /shop/a
    - /shopping
    - /docs/
    - POST /docs/
    - "/socket?set-cookie=a"
cookies and types that both sides say:
  caddyfile: |
    header / Set-Cookie "from=site"
    header / Content-Type text/x-site
    header / Expires 0
    proxy / ONE {
      transparent
    }
  visits:
    - "/?set-cookie=from%3Dapp&content-type=text/html&expires=9"
    - /
addresses as they were sent:
  caddyfile: |
    proxy / ONE {
      transparent
    }
  visits:
    - /a%2Fb/c%20d
    - /a//b
    - /a/../b
    - /a/./b/
    - /a?
    - /a?b=c+d&e=%2B&f&g=;h
    - HEAD /a
    - DELETE /a
    - "PUT /a | Body: 10"
    - "/a | Cookie: one=1; two=2"
    - "/%7Ea/!$&'()*+,;=:@"
