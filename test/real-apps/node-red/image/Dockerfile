# Substitute for nodered/node-red, with its user, data directory and health check interval.
FROM node:26-trixie-slim
WORKDIR /usr/src/node-red
# The official Node.js image already has a user 1000, and the lab's substitute does not.
RUN npm install --omit=dev --omit=optional --no-audit --no-fund --no-update-notifier node-red@5.0.7 \
 && rm -rf /root/.npm \
 && useradd --non-unique --uid 1000 --home-dir /usr/src/node-red node-red \
 && install -d -o 1000 -g 1000 /data
USER node-red
ENV NODE_RED_DISABLE_TELEMETRY=true
EXPOSE 1880
HEALTHCHECK CMD ["node", "-e", "fetch('http://127.0.0.1:1880/').then(({ status }) => process.exit(status < 500 ? 0 : 1))"]
ENTRYPOINT ["node", "node_modules/node-red/red.js", "--userDir", "/data", "--no-telemetry", "flows.json"]
