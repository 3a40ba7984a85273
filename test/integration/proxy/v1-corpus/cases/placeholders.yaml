of the request:
  caddyfile: |
    proxy / ONE {
      transparent
      header_upstream X-Request "{method} {scheme} {host} {hostonly} {proto}"
      header_upstream X-Address "{uri} {path} {query} {dir} {file} {fragment}"
      header_upstream X-Escaped "{uri_escaped} {path_escaped} {query_escaped}"
      header_upstream X-Later "{rewrite_uri} {rewrite_path} {rewrite_uri_escaped} {rewrite_path_escaped}"
      header_upstream X-Parts "{>X-One} {~two} {?three}"
      header_upstream X-Tls "<{tls_protocol}{tls_cipher}{tls_client_s_dn}>"
      header_upstream X-User "<{user}>"
      header_upstream X-Braces "\{not\} {"
    }
    rewrite ^/was/(.*) /is/{1}?from=was
  visits:
    - "/a/b%20c?three=3&d=%20e | X-One: 1 | Cookie: two=2"
    - /was/here/now?three=3
    - /
of an answer:
  caddyfile: |
    proxy / ONE
    header / X-Site "{host} {request_id}"
  visits:
    - /
of nothing that there is:
  caddyfile: |
    header / X-Odd "{nothing}"
    proxy / ONE
  refused: "{nothing} has no equivalent"
of a part of the host:
  caddyfile: |
    header / X-Tenant {label1}
    proxy / ONE
  refused: "{label1} has no equivalent"
of a header that is not there:
  caddyfile: |
    header / X-Odd "<{>None}>"
    proxy / ONE
  visits:
    - /
of the environment:
  caddyfile: |
    header / X-Mode "mode-{$COVEY_TEST_NOT_SET}"
    proxy / ONE
  visits:
    - /
of a name that is a browser's guess:
  caddyfile: |
    header / X-Mitm "{mitm}"
    proxy / ONE
  refused: "{mitm} has no equivalent"
of the moment and the connection:
  caddyfile: |
    redir {
      if {when_unix} match ^\d{10}$
      if {when_unix_ms} match ^\d{13}$
      if {remote} match ^\d+[.]\d+[.]\d+[.]\d+$
      if {port} match ^\d+$
      if {server_port} is 80
      if {hostname} not ""
      / /all-so
    }
    proxy / ONE
  visits:
    - /
