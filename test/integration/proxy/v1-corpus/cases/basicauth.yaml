one path, one user:
  caddyfile: |
    root /srv/site
    basicauth /secret ann "pass word"
  visits:
    - /
    - /secret/plan.txt
    - "/secret/plan.txt | Authorization: Basic YW5uOnBhc3Mgd29yZA=="
    - "/secret/plan.txt | Authorization: Basic YW5uOndyb25n"
    - /SECRET/plan.txt
    - OPTIONS /secret/plan.txt
    - /docs/../secret/plan.txt
    - //secret/plan.txt
    - /secret%2Fplan.txt
    - /./secret/plan.txt
    - /secre%74/plan.txt
a block, with whom it lets in:
  caddyfile: |
    basicauth ann secret {
      realm "Members only"
      /members
      /admin/members
    }
    basicauth /admin joe secret
    proxy / ONE {
      transparent
      header_upstream X-User {user}
    }
  visits:
    - /members/a
    - "/members/a | Authorization: Basic YW5uOnNlY3JldA=="
    - "/members/a | Authorization: Basic am9lOnNlY3JldA=="
    - "/admin/members | Authorization: Basic YW5uOnNlY3JldA=="
    - "/admin/members | Authorization: Basic am9lOnNlY3JldA=="
    - "/admin | Authorization: Basic YW5uOnNlY3JldA=="
    - /else
a file of passwords:
  caddyfile: |
    basicauth / ann htpasswd=/srv/site/passwords
  refused: "an htpasswd file"
everything but what is for all:
  caddyfile: |
    root /srv/site
    basicauth / ann secret
    header / X-User "<{user}>"
    redir /old /new
  visits:
    - /page.txt
    - "/page.txt | Authorization: Basic YW5uOnNlY3JldA=="
    - /old
    - "/old | Authorization: Basic YW5uOnNlY3JldA=="
    - /nothing
