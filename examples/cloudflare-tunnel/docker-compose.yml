# Connects every node to a Cloudflare Tunnel. The connector only opens outbound connections.
services:
  connector:
    image: cloudflare/cloudflared:2026.8.2
    command: tunnel run
    restart: unless-stopped
    # The connector reaches HAProxy at 127.0.0.1, which other containers cannot use as their address.
    network_mode: host
    environment:
      TUNNEL_TOKEN: ${TUNNEL_TOKEN:?the token of the tunnel}
      TUNNEL_METRICS: 127.0.0.1:20241
    # A deploy continues with the next node once this one is connected to Cloudflare.
    healthcheck:
      test: [CMD, cloudflared, tunnel, --metrics, "127.0.0.1:20241", ready]
      interval: 10s
      start_period: 30s
    # cloudflared waits up to 30 s for the requests in progress.
    stop_grace_period: 35s
    labels:
      covey.nodes: all
