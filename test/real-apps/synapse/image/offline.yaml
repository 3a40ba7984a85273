# Overrides homeserver.yaml, so that the server contacts no other host.
report_stats: false
federation_domain_whitelist: []
trusted_key_servers: []
url_preview_enabled: false
