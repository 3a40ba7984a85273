import { describe, expect, it } from 'vitest';
import { convert, convertWithErrorHandler } from './v1-convert.ts';

describe('the Caddy 1 conversion', () => {
  it('adds a handler that responds to errors with the status code and text', () => {
    expect(convertWithErrorHandler('proxy / c:80')).toBe(`reverse_proxy c:80 {
}
handle_errors {
    respond "{http.error.status_code} {http.error.status_text}"
}`);
  });

  it.each([
    ['a basic proxy', 'proxy / http://c:80', 'reverse_proxy http://c:80 {\n}'],
    ['an upstream without a port to port 80', 'proxy / c', 'reverse_proxy c:80 {\n}'],
    [
      'a proxy path to a prefix, with 404 for other paths',
      'proxy /api c:80 d:81 {\n policy ip_hash\n}',
      'route {\n    reverse_proxy /api* c:80 d:81 {\n        lb_policy ip_hash\n    }\n    @method-1 {\n        not method GET HEAD\n    }\n    error @method-1 405\n    error 404\n}',
    ],
    [
      'proxy options that Caddy 2 implies to nothing',
      'proxy / c:80 {\n websocket\n header_upstream Host {host}\n header_upstream X-Real-IP {remote}\n header_upstream X-Forwarded-Proto {scheme}\n header_upstream Connection {>Connection}\n}',
      'reverse_proxy c:80 {\n}',
    ],
    [
      'the `transparent` preset',
      'proxy / c:80 {\n transparent\n}',
      'reverse_proxy c:80 {\n    header_up X-Forwarded-Port {http.request.local.port}\n}',
    ],
    [
      'placeholders in headers',
      'proxy / c:80 {\n header_upstream X "{host} {>A-B} {~c} {?q} {$ENV}"\n header_downstream -Server\n}',
      'route {\n    vars http.request.cookie.c {http.request.cookie.c}\n    reverse_proxy c:80 {\n        header_up X "{http.request.hostport} {http.request.header.A-B} {http.vars.http.request.cookie.c} {http.request.uri.query.q} {$ENV}"\n        header_down -Server\n    }\n}',
    ],
    [
      'header removals, additions and replacements',
      'proxy / c:80 {\n header_upstream -A\n header_upstream +B b\n header_upstream C ^c c{uri}\n}',
      'reverse_proxy c:80 {\n    header_up -A\n    header_up +B b\n    header_up C ^c c{http.request.orig_uri}\n}',
    ],
    [
      "a TLS upstream, preserving the client's Host header",
      'proxy / https://c:443/ {\n insecure_skip_verify\n}',
      'reverse_proxy https://c:443 {\n    header_up Host {http.request.hostport}\n    transport http {\n        tls_insecure_skip_verify\n    }\n}',
    ],
    [
      '`without` and an upstream path to path rewrites',
      'proxy / http://c:80/base {\n without /api\n}',
      'handle {\n    route {\n        uri path_regexp ^/api ""\n        uri path_regexp ^([^/]) /$1\n        uri path_regexp ^ /base\n        reverse_proxy http://c:80 {\n        }\n    }\n}',
    ],
    [
      'several proxies, longest path first and with relative exceptions',
      'proxy / c:80\nproxy /api d:80 {\n except /v1 /v2/\n}',
      'route {\n    @proxy-1 {\n        path /api*\n        not path /api/v1* /api/v2/*\n    }\n    reverse_proxy @proxy-1 d:80 {\n    }\n    reverse_proxy c:80 {\n    }\n}',
    ],
    [
      'proxy limits and timeouts',
      'proxy / c:80 {\n fail_timeout 10s\n max_fails 3\n max_conns 9\n try_duration 2s\n try_interval 100ms\n keepalive 4\n timeout 3s\n fallback_delay 1s\n policy header X\n}',
      'reverse_proxy c:80 {\n    fail_duration 10s\n    max_fails 3\n    unhealthy_request_count 9\n    lb_try_duration 2s\n    lb_try_interval 100ms\n    lb_policy header X {\n        fallback round_robin\n    }\n    transport http {\n        keepalive_idle_conns_per_host 4\n        dial_timeout 3s\n        dial_fallback_delay 1s\n    }\n}',
    ],
    [
      'health checks',
      'proxy / c:80/base {\n health_check /up\n health_check_contains "a.b"\n health_check_port 81\n}',
      'handle {\n    route {\n        uri path_regexp ^ /base\n        reverse_proxy c:80 {\n            health_uri /base/up\n            health_port 81\n            health_interval 30s\n            health_timeout 60s\n            health_follow_redirects\n            health_body a\\.b\n            health_headers {\n                Host a.example.com\n            }\n        }\n    }\n}',
    ],
    [
      '`timeouts`, using only `write` as the response timeout',
      'timeouts {\n read 10\n write 1m\n idle 5m\n}\nproxy / c:80',
      'reverse_proxy c:80 {\n    transport http {\n        response_header_timeout 1m\n    }\n}',
    ],
    ['a redirect to an exact URL', 'redir http://b.example.com', 'redir * http://b.example.com 301'],
    ['a redirect with the URI', 'redir / https://b{uri} 302', 'redir * https://b{http.request.orig_uri} 302'],
    ['a redirect of all paths', 'redir / /new 307', 'redir * /new 307'],
    [
      'a redirect of one path, and a meta redirect',
      'redir /Old /old\nredir /b /c meta',
      'route {\n    @redir-1 {\n        path_regexp ^/Old$\n    }\n    redir @redir-1 /old 301\n    @redir-2 {\n        path_regexp ^/b$\n    }\n    redir @redir-2 /c html\n    @method-1 {\n        not method GET HEAD\n    }\n    error @method-1 405\n    error 404\n}',
    ],
    [
      'a block of redirects with conditions',
      'redir 307 {\n if {>X} not_match a{1}\n if {?p} is {host}\n if_op or\n /a /b\n /c /d 302\n}',
      'route {\n    @redir-1 {\n        path_regexp ^/a$\n        expression "!(({http.request.header.X}).matches(\\"a\\x7b1}\\")) || ({http.request.uri.query.p} == string({http.request.hostport}))"\n    }\n    redir @redir-1 /b 307\n    @redir-2 {\n        path_regexp ^/c$\n        expression "!(({http.request.header.X}).matches(\\"a\\x7b1}\\")) || ({http.request.uri.query.p} == string({http.request.hostport}))"\n    }\n    redir @redir-2 /d 302\n    @method-1 {\n        not method GET HEAD\n    }\n    error @method-1 405\n    error 404\n}',
    ],
    [
      'rewrites',
      'rewrite ^/a/(.*) /b/{1}?{query}\nrewrite not ^/c d',
      'route {\n    route {\n        @rewrite-1 {\n            path_regexp pattern-1 ^/a/(.*)\n        }\n        handle @rewrite-1 {\n            rewrite * /b/{http.regexp.pattern-1.1}?{http.request.uri.query}\n        }\n        @rewrite-2 {\n            not path_regexp ^/c\n        }\n        handle @rewrite-2 {\n            rewrite * /d\n        }\n    }\n    @method-1 {\n        not method GET HEAD\n    }\n    error @method-1 405\n    error 404\n}',
    ],
    [
      'rewrite blocks',
      'root /srv/x\nrewrite {\n to {path} {path}/ /index.php?p={path}\n}\nrewrite /blog/ {\n r ^/(\\d+)\n ext .html /\n if {method} is GET\n to /posts/{1}\n}\nrewrite /x {\n r y$\n ext !.css\n to /z\n}',
      'root * /srv/x\nroute {\n    route {\n        @rewrite-1 {\n            path /blog/*\n            path_regexp pattern-2 ^(?i:/blog)/(\\d+)\n            expression "({http.request.uri.path}.matches(\\"\\\\.html/?$|/[^./]*/?$\\")) && (({http.request.method} == \\"GET\\"))"\n        }\n        handle @rewrite-1 {\n            rewrite * /posts/{http.regexp.pattern-2.1}\n        }\n        @rewrite-2 {\n            path /x*\n            path_regexp pattern-3 ^(?i:/x)(?s:.*?)(?:y$)\n            expression !{http.request.uri.path}.matches("\\\\.css/?$")\n        }\n        handle @rewrite-2 {\n            rewrite * /z\n        }\n        handle {\n            @file-1 {\n                expression !({http.request.uri.path}).endsWith("/")\n                file {\n                    try_files {http.request.uri.path}\n                }\n            }\n            rewrite @file-1 {http.matchers.file.relative}\n            @file-2 {\n                expression ({http.request.uri.path}).endsWith("/")\n                file {\n                    try_files {http.request.uri.path}/\n                }\n            }\n            rewrite @file-2 {http.matchers.file.relative}\n            @file-3 {\n                file {\n                    try_files {http.request.uri.path}/\n                }\n            }\n            rewrite @file-3 {http.matchers.file.relative}\n            rewrite * /index.php?p={http.request.uri.path}\n        }\n    }\n    @method-1 {\n        not method GET HEAD\n    }\n    error @method-1 405\n    @moved-1 {\n        not path */\n        file {\n            try_files {http.request.uri.path}/\n        }\n    }\n    route @moved-1 {\n        rewrite * {http.request.uri.path}/\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-2 {\n        path */\n        not path /\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-2 {\n        uri strip_suffix /\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-3 {\n        path_regexp page ^(.*/)(index\\.html|index\\.htm|index\\.txt|default\\.html|default\\.htm|default\\.txt)$\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-3 {\n        rewrite * {http.regexp.page.1}\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @lost-1 {\n        not {\n            file {\n                try_files {http.request.uri.path} {http.request.uri.path}/\n            }\n        }\n    }\n    error @lost-1 404\n    file_server {\n        index index.html index.htm index.txt default.html default.htm default.txt\n        disable_canonical_uris\n        precompressed zstd br gzip\n    }\n}',
    ],
    [
      'FastCGI',
      'fastcgi / php:9000 php {\n root /var/www\n env A {host}\n except /raw\n upstream unix:/run/php.sock\n read_timeout 9s\n}',
      'route {\n    @fastcgi-1 {\n        not path /raw*\n        path_regexp script-1 (?i)^(.*?\\.php)\n    }\n    reverse_proxy @fastcgi-1 php:9000 unix//run/php.sock {\n        lb_policy round_robin\n        transport fastcgi {\n            root /var/www\n            split .php\n            env A {http.request.hostport}\n            dial_timeout 60s\n            read_timeout 9s\n            write_timeout 300s\n        }\n    }\n    @method-1 {\n        not method GET HEAD\n    }\n    error @method-1 405\n    error 404\n}',
    ],
    [
      'FastCGI in a site with a root',
      'root /srv/x\nfastcgi / tcp://php:9000 php',
      'root * /srv/x\nroute {\n    route {\n        @index-1 {\n            path_regexp /$\n            file {\n                try_files {http.request.uri.path}index.php\n            }\n        }\n        rewrite @index-1 {http.matchers.file.relative}\n    }\n    @fastcgi-1 {\n        path_regexp script-1 (?i)^(.*?\\.php)\n        not {\n            file\n            not {\n                path_regexp (/|\\.php)$\n            }\n        }\n    }\n    reverse_proxy @fastcgi-1 php:9000 {\n        transport fastcgi {\n            split .php\n            dial_timeout 60s\n            read_timeout 300s\n            write_timeout 300s\n        }\n    }\n    @method-1 {\n        not method GET HEAD\n    }\n    error @method-1 405\n    @moved-1 {\n        not path */\n        file {\n            try_files {http.request.uri.path}/\n        }\n    }\n    route @moved-1 {\n        rewrite * {http.request.uri.path}/\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-2 {\n        path */\n        not path /\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-2 {\n        uri strip_suffix /\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-3 {\n        path_regexp page ^(.*/)(index\\.html|index\\.htm|index\\.txt|default\\.html|default\\.htm|default\\.txt)$\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-3 {\n        rewrite * {http.regexp.page.1}\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @lost-1 {\n        not {\n            file {\n                try_files {http.request.uri.path} {http.request.uri.path}/\n            }\n        }\n    }\n    error @lost-1 404\n    file_server {\n        index index.html index.htm index.txt default.html default.htm default.txt\n        disable_canonical_uris\n        precompressed zstd br gzip\n    }\n}',
    ],
    [
      'request body limits',
      'limits {\n header 1kb\n body 10kb\n body /up 2MB\n}\nproxy / c',
      'route {\n    request_body /up* {\n        max_size 2097152\n    }\n    @limit-1 {\n        not path /up*\n    }\n    request_body @limit-1 {\n        max_size 10240\n    }\n    reverse_proxy c:80 {\n    }\n}',
    ],
    [
      '`request_id`',
      'request_id\nproxy / c {\n header_upstream X {request_id}\n}',
      'route {\n    vars v1_request_id {http.request.uuid}\n    reverse_proxy c:80 {\n        header_up X {http.vars.v1_request_id}\n    }\n}',
    ],
    [
      'rewrite candidates that use the groups of a pattern',
      'root /srv/x\nrewrite ^/(.+)$ /{1}.html /{1} /lost?p={1}',
      'root * /srv/x\nroute {\n    route {\n        @rewrite-1 {\n            path_regexp pattern-1 ^/(.+)$\n        }\n        handle @rewrite-1 {\n            @file-1 {\n                file {\n                    try_files /{http.regexp.pattern-1.1}.html\n                }\n            }\n            rewrite @file-1 {http.matchers.file.relative}\n            @file-2 {\n                expression "!(\\"/\\" + {http.regexp.pattern-1.1}).endsWith(\\"/\\")"\n                file {\n                    try_files /{http.regexp.pattern-1.1}\n                }\n            }\n            rewrite @file-2 {http.matchers.file.relative}\n            @file-3 {\n                expression "(\\"/\\" + {http.regexp.pattern-1.1}).endsWith(\\"/\\")"\n                file {\n                    try_files /{http.regexp.pattern-1.1}/\n                }\n            }\n            rewrite @file-3 {http.matchers.file.relative}\n            rewrite * /lost?p={http.regexp.pattern-1.1}\n        }\n    }\n    @method-1 {\n        not method GET HEAD\n    }\n    error @method-1 405\n    @moved-1 {\n        not path */\n        file {\n            try_files {http.request.uri.path}/\n        }\n    }\n    route @moved-1 {\n        rewrite * {http.request.uri.path}/\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-2 {\n        path */\n        not path /\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-2 {\n        uri strip_suffix /\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-3 {\n        path_regexp page ^(.*/)(index\\.html|index\\.htm|index\\.txt|default\\.html|default\\.htm|default\\.txt)$\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-3 {\n        rewrite * {http.regexp.page.1}\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @lost-1 {\n        not {\n            file {\n                try_files {http.request.uri.path} {http.request.uri.path}/\n            }\n        }\n    }\n    error @lost-1 404\n    file_server {\n        index index.html index.htm index.txt default.html default.htm default.txt\n        disable_canonical_uris\n        precompressed zstd br gzip\n    }\n}',
    ],
    [
      'basic authentication',
      'basicauth /admin joe secret\nbasicauth ann secret {\n realm Members\n /admin/x\n}',
      'route {\n    @basicauth-1 {\n        not method OPTIONS\n        path /admin/x*\n    }\n    basic_auth @basicauth-1 bcrypt Members {\n        joe $2b$10$3A5KjIhZPVNHa8cYSucaTOQNWN9Cd4zAsCca5t8/qUwUzu7VGrx6S\n        ann $2b$10$DymQEWjbKAMbLYKMSCrs2e6AGofAYh9g9putXjwM20bk4h1tL.m.2\n    }\n    @basicauth-2 {\n        not method OPTIONS\n        path /admin*\n        not path /admin/x*\n    }\n    basic_auth @basicauth-2 bcrypt Restricted {\n        joe $2b$10$3A5KjIhZPVNHa8cYSucaTOQNWN9Cd4zAsCca5t8/qUwUzu7VGrx6S\n    }\n    @method-1 {\n        not method GET HEAD\n    }\n    error @method-1 405\n    error 404\n}',
    ],
    [
      'headers',
      'header / {\n -Server\n X-A "{host}"\n Cache-Control no-store\n}\nheader /api +X-B b\nproxy / c',
      'route {\n    header -Server\n    header >Cache-Control no-store\n    header ?X-A "{http.request.hostport}"\n    header /api* {\n        +X-B b\n        match header !X-B\n    }\n    reverse_proxy c:80 {\n    }\n}\nhandle_errors {\n    route {\n        header -Server\n        header >Cache-Control no-store\n        header ?X-A "{http.request.hostport}"\n        header /api* {\n            +X-B b\n            match header !X-B\n        }\n        respond "{http.error.status_code} {http.error.status_text}"\n    }\n}',
    ],
    [
      'MIME types',
      'mime .x text/x\nmime {\n .y text/y\n}\nproxy / c',
      'route {\n    @mime-1 {\n        path *.x\n    }\n    header @mime-1 >Content-Type text/x\n    @mime-2 {\n        path *.y\n    }\n    header @mime-2 >Content-Type text/y\n    reverse_proxy c:80 {\n    }\n}',
    ],
    [
      'statuses',
      'status 403 /secret\nstatus 204 {\n /\n /secret/ping\n}',
      'route {\n    respond /secret/ping* 204\n    error /secret* 403\n    respond 204\n}',
    ],
    [
      'extensions',
      'root /srv/x\next .html .txt',
      'root * /srv/x\nroute {\n    route {\n        @ext-1 {\n            path_regexp /[^./]+$\n            file {\n                try_files {http.request.uri.path}.html {http.request.uri.path}.txt\n            }\n        }\n        rewrite @ext-1 {http.matchers.file.relative}\n    }\n    @method-1 {\n        not method GET HEAD\n    }\n    error @method-1 405\n    @moved-1 {\n        not path */\n        file {\n            try_files {http.request.uri.path}/\n        }\n    }\n    route @moved-1 {\n        rewrite * {http.request.uri.path}/\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-2 {\n        path */\n        not path /\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-2 {\n        uri strip_suffix /\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-3 {\n        path_regexp page ^(.*/)(index\\.html|index\\.htm|index\\.txt|default\\.html|default\\.htm|default\\.txt)$\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-3 {\n        rewrite * {http.regexp.page.1}\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @lost-1 {\n        not {\n            file {\n                try_files {http.request.uri.path} {http.request.uri.path}/\n            }\n        }\n    }\n    error @lost-1 404\n    file_server {\n        index index.html index.htm index.txt default.html default.htm default.txt\n        disable_canonical_uris\n        precompressed zstd br gzip\n    }\n}',
    ],
    [
      '`internal` paths that only X-Accel-Redirect can serve',
      'root /srv/x\ninternal /secret\nproxy /app c',
      'root * /srv/x\nroute {\n    error /secret* 404\n    reverse_proxy /app* c:80 {\n        @accel header X-Accel-Redirect *\n        handle_response @accel {\n            route {\n                rewrite * {http.reverse_proxy.header.X-Accel-Redirect}\n                reverse_proxy /app* c:80 {\n                }\n                @method-1 {\n                    not method GET HEAD\n                }\n                error @method-1 405\n                @moved-1 {\n                    not path */\n                    file {\n                        try_files {http.request.uri.path}/\n                    }\n                }\n                route @moved-1 {\n                    rewrite * {http.request.uri.path}/\n                    uri path_regexp ^/+ /\n                    redir * {http.request.uri} 301\n                }\n                @moved-2 {\n                    path */\n                    not path /\n                    file {\n                        try_files {http.request.uri.path}\n                    }\n                }\n                route @moved-2 {\n                    uri strip_suffix /\n                    uri path_regexp ^/+ /\n                    redir * {http.request.uri} 301\n                }\n                @moved-3 {\n                    path_regexp page ^(.*/)(index\\.html|index\\.htm|index\\.txt|default\\.html|default\\.htm|default\\.txt)$\n                    file {\n                        try_files {http.request.uri.path}\n                    }\n                }\n                route @moved-3 {\n                    rewrite * {http.regexp.page.1}\n                    uri path_regexp ^/+ /\n                    redir * {http.request.uri} 301\n                }\n                @lost-1 {\n                    not {\n                        file {\n                            try_files {http.request.uri.path} {http.request.uri.path}/\n                        }\n                    }\n                }\n                error @lost-1 404\n                copy_response_headers {\n                    exclude X-Accel-Redirect Content-Length Content-Encoding\n                }\n                file_server {\n                    index index.html index.htm index.txt default.html default.htm default.txt\n                    disable_canonical_uris\n                    precompressed zstd br gzip\n                }\n            }\n        }\n    }\n    @method-2 {\n        not method GET HEAD\n    }\n    error @method-2 405\n    @moved-4 {\n        not path */\n        file {\n            try_files {http.request.uri.path}/\n        }\n    }\n    route @moved-4 {\n        rewrite * {http.request.uri.path}/\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-5 {\n        path */\n        not path /\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-5 {\n        uri strip_suffix /\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-6 {\n        path_regexp page ^(.*/)(index\\.html|index\\.htm|index\\.txt|default\\.html|default\\.htm|default\\.txt)$\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-6 {\n        rewrite * {http.regexp.page.1}\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @lost-2 {\n        not {\n            file {\n                try_files {http.request.uri.path} {http.request.uri.path}/\n            }\n        }\n    }\n    error @lost-2 404\n    file_server {\n        index index.html index.htm index.txt default.html default.htm default.txt\n        disable_canonical_uris\n        precompressed zstd br gzip\n    }\n}',
    ],
    [
      'several `gzip` directives to one `encode`',
      'gzip {\n not /raw\n}\ngzip {\n ext .html\n}\nproxy / c',
      'encode zstd gzip\nreverse_proxy c:80 {\n}',
    ],
    [
      '`gzip` with options',
      'gzip {\n not /raw\n level 9\n min_length 100\n}\nproxy / c',
      '@gzip-1 {\n    not path /raw*\n}\nencode @gzip-1 {\n    zstd\n    gzip 9\n    minimum_length 100\n}\nreverse_proxy c:80 {\n}',
    ],
    ['logs', 'log / stdout "{hostonly} - {combined}"\nerrors stderr\nproxy / c', 'reverse_proxy c:80 {\n}'],
    [
      'error pages',
      'root /srv/x\nerrors {\n 404 404.html\n * /srv/pages/oops.html\n}\nproxy / c',
      'root * /srv/x\nreverse_proxy c:80 {\n}\nhandle_errors 404 {\n    route {\n        rewrite * /404.html\n        file_server {\n            pass_thru\n        }\n        respond "{http.error.status_code} {http.error.status_text}"\n    }\n}\nhandle_errors {\n    route {\n        root * /srv/pages\n        rewrite * /oops.html\n        file_server {\n            pass_thru\n        }\n        respond "{http.error.status_code} {http.error.status_text}"\n    }\n}',
    ],
    [
      'error pages in a site without a root to nothing',
      'errors {\n 404 404.html\n}\nproxy / c',
      'reverse_proxy c:80 {\n}',
    ],
    [
      '`errors visible`',
      'errors visible\nproxy / c',
      'reverse_proxy c:80 {\n}\nhandle_errors {\n    route {\n        @told expression "{http.error.message} != \\"\\""\n        respond @told "[ERROR {http.error.status_code} {http.request.uri.path}] {http.error.message}"\n        respond "{http.error.status_code} {http.error.status_text}"\n    }\n}',
    ],
    ['`tls self_signed`', 'tls self_signed\nproxy / c', 'tls internal\nreverse_proxy c:80 {\n}'],
    ['`tls EMAIL`', 'tls a@b.c\nproxy / c', 'tls a@b.c\nreverse_proxy c:80 {\n}'],
    ['`tls off`', 'tls off\nproxy / c', 'reverse_proxy c:80 {\n}'],
    [
      'a root to a file server',
      'root /srv/x',
      'root * /srv/x\nroute {\n    @method-1 {\n        not method GET HEAD\n    }\n    error @method-1 405\n    @moved-1 {\n        not path */\n        file {\n            try_files {http.request.uri.path}/\n        }\n    }\n    route @moved-1 {\n        rewrite * {http.request.uri.path}/\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-2 {\n        path */\n        not path /\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-2 {\n        uri strip_suffix /\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-3 {\n        path_regexp page ^(.*/)(index\\.html|index\\.htm|index\\.txt|default\\.html|default\\.htm|default\\.txt)$\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-3 {\n        rewrite * {http.regexp.page.1}\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @lost-1 {\n        not {\n            file {\n                try_files {http.request.uri.path} {http.request.uri.path}/\n            }\n        }\n    }\n    error @lost-1 404\n    file_server {\n        index index.html index.htm index.txt default.html default.htm default.txt\n        disable_canonical_uris\n        precompressed zstd br gzip\n    }\n}',
    ],
    [
      'a file server with custom index files',
      'index home.html\nroot /srv/x',
      'root * /srv/x\nroute {\n    @method-1 {\n        not method GET HEAD\n    }\n    error @method-1 405\n    @moved-1 {\n        not path */\n        file {\n            try_files {http.request.uri.path}/\n        }\n    }\n    route @moved-1 {\n        rewrite * {http.request.uri.path}/\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-2 {\n        path */\n        not path /\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-2 {\n        uri strip_suffix /\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @moved-3 {\n        path_regexp page ^(.*/)(home\\.html)$\n        file {\n            try_files {http.request.uri.path}\n        }\n    }\n    route @moved-3 {\n        rewrite * {http.regexp.page.1}\n        uri path_regexp ^/+ /\n        redir * {http.request.uri} 301\n    }\n    @lost-1 {\n        not {\n            file {\n                try_files {http.request.uri.path} {http.request.uri.path}/\n            }\n        }\n    }\n    error @lost-1 404\n    file_server {\n        index home.html\n        disable_canonical_uris\n        precompressed zstd br gzip\n    }\n}',
    ],
    [
      "directives into Caddy 1's order",
      'proxy / c\nredir /a /b\nbasicauth /x u p\nheader /h A a\nrewrite /r /s',
      'route {\n    route {\n        @rewrite-1 {\n            path_regexp pattern-1 /r\n        }\n        handle @rewrite-1 {\n            rewrite * /s\n        }\n    }\n    vars v1_path {http.request.uri.path}\n    header /h* ?A a\n    @basicauth-1 {\n        not method OPTIONS\n        path /x*\n    }\n    basic_auth @basicauth-1 bcrypt Restricted {\n        u $2b$10$cj/Su8h3ruccvFp79/rNLu8jREzAsIZwMUlqKwdo3X5hGpYUkosl2\n    }\n    @redir-1 {\n        path_regexp ^/a$\n    }\n    redir @redir-1 /b 301\n    reverse_proxy c:80 {\n    }\n}\nhandle_errors {\n    route {\n        rewrite * {http.vars.v1_path}\n        header /h* ?A a\n        respond "{http.error.status_code} {http.error.status_text}"\n    }\n}',
    ],
  ])('converts %s', (_label, lines, expected) => {
    expect(convert(lines)).toBe(expected);
  });
});
