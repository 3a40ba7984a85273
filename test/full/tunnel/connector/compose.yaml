# A stand-in for examples/cloudflare-tunnel.
services:
  connector:
    build: .
    init: true
    restart: unless-stopped
    network_mode: host
    environment:
      EDGE: ${EDGE}
      ORIGIN: 127.0.0.1:80
      TUNNEL_TOKEN: ${TUNNEL_TOKEN}
    labels:
      covey.nodes: all
