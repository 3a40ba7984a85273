pages:
  caddyfile: |
    root /srv/site
    errors {
      404 lost.html
      * broken.html
    }
    status 418 /tea
    proxy /down DOWN
    proxy /api ONE
  visits:
    - /nothing
    - /tea
    - /down
    - /api?status=404
    - POST /nothing
pages of their own folder, and a log:
  caddyfile: |
    errors stderr {
      404 /srv/site/lost.html
      502 /srv/site/not-there.html
      rotate_size 10
      rotate_age 7
      rotate_keep 3
      rotate_compress
    }
    proxy /down DOWN
  visits:
    - /nothing
    - /down
  differs:
    - /down
pages beside an application, in any order:
  caddyfile: |
    root /srv/site
    errors {
      * broken.html
      404 lost.html
      403 none.html
    }
    header / X-Site mine
    status 403 /secret
    proxy /app DOWN
  visits:
    - /nothing
    - /secret
    - /app
    - POST /page.txt
shown to visitors:
  caddyfile: |
    errors visible
    proxy /app ONE
    proxy /down DOWN
  visits:
    - /nothing
    - /app
    - /down/x
