snippets, in sites and in blocks:
  caddyfile: |
    (files) {
      root /srv/site
      header / X-From snippet
    }
    (visitor) {
      transparent
      header_upstream X-Deep yes
    }
    (both) {
      import files
      proxy /api ONE {
        import visitor
      }
    }
    http://SITE {
      import both
      header / X-Own site
    }
  visits:
    - /page.txt
    - /api
files of the machine:
  caddyfile: |
    import common.conf
  refused: "refers to an undefined snippet"
