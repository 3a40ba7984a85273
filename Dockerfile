# The peer's image. Layers that rarely change (packages) come first, and covey comes last.
FROM node:26-trixie-slim AS deps
# Debian's Compose (2.26) accepts post_start, pre_stop and gpus, but ignores them.
COPY --from=docker/compose-bin:v2.40.3 /docker-compose /usr/libexec/docker/cli-plugins/docker-compose
RUN apt-get update && apt-get install -y --no-install-recommends \
      btrfs-progs ca-certificates curl docker-buildx docker-cli e2fsprogs git git-lfs openssh-client \
      libjemalloc2 restic rsync tini util-linux \
      # Version 0.2.0 had this program, so the scripts of apps may call it.
      zstd \
      # For the floating IP, RFC 2136 and DNS-01 certificates.
      iproute2 iputils-arping knot-dnsutils lego \
      # For reading the host's firewall rules for tenants.
      iptables \
      # The dependencies of Lexicon, which calls the APIs of DNS providers.
      python3-boto3 python3-bs4 python3-cryptography python3-dnspython python3-pyotp python3-requests \
      python3-requests-unixsocket python3-tldextract python3-yaml \
 # The descriptions of the other AWS services use 100 MB.
 && find /usr/lib/python3/dist-packages/botocore/data -mindepth 1 -maxdepth 1 -type d ! -name route53 ! -name sts \
      -exec rm -r {} + \
 # Debian 13 has no Lexicon, and Debian 14's predates Hetzner's current API. A failed download must
 # not prevent the installation of a node. `covey cluster dns` reports if Lexicon is missing.
 && apt-get install -y --no-install-recommends python3-pip \
 && echo 'dns-lexicon==3.25.2 --hash=sha256:0592a30d8d721226668b34b736d7af1332d5c5fccf138626964d644c2b17b9be' > /tmp/lexicon.txt \
 && { pip install --break-system-packages --root-user-action=ignore --no-cache-dir --no-deps --retries 2 \
        --require-hashes --requirement /tmp/lexicon.txt || echo 'Warning: Lexicon is not installed.' >&2; } \
 && rm /tmp/lexicon.txt && apt-get purge -y --auto-remove python3-pip \
 && rm -rf /var/lib/apt/lists/* \
 # An app's update.sh may call either `docker compose` or `docker-compose`.
 && ln -s /usr/libexec/docker/cli-plugins/docker-compose /usr/local/bin/docker-compose \
 && docker compose version && docker-compose version \
 # Only tenant builds use buildx. As a plugin, it would change `docker build` in update.sh.
 && mv /usr/libexec/docker/cli-plugins/docker-buildx /usr/local/bin/ && docker-buildx version
WORKDIR /app
ENV PATH=/app/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin NODE_ENV=production

# Builds the npm package that users install. The lab builds it outside Docker (lab/peer-image.ts).
FROM node:26-trixie-slim AS package
WORKDIR /covey/sources
# A clone has the lock file and .npmrc, and the package is built from its sources.
# On a node, `covey cluster` has already uploaded the built package.
COPY package.json package-lock.jso[n] .npmr[c] ./
RUN [ ! -e package-lock.json ] || { npm ci --ignore-scripts --no-audit --no-fund --loglevel=error && npm cache clean --force; }
COPY . .
RUN if [ -e package-lock.json ]; then npm pack --loglevel=error && tar -xzf covey-*.tgz -C ..; else cp -a . ../package; fi

FROM deps AS peer
COPY --from=package /covey/package ./
# Makes the CLI reject commands that would mistake this image's files for the user's.
ENV IN_COVEY_IMAGE=1
# Fill the compile cache at build time instead of at every start. Exit status 78 means that the
# modules were loaded and the settings file is missing.
ENV NODE_COMPILE_CACHE=/app/.compiled
RUN COVEY_CONFIG=/nowhere node --max-semi-space-size=1 --heap-growing-percent=100 --no-sparkplug --expose-gc \
  dist/peer.js; [ $? -eq 78 ]
# bench/README.md has the measurements behind these options.
# jemalloc returns free memory to the system, whereas glibc keeps most of what a busy period needed.
# Volume data passes through short-lived buffers, which a small young generation frees early.
# Without --heap-growing-percent, V8 starts a full collection after every few MiB of garbage.
# --no-sparkplug turns off V8's baseline compiler, whose code is never freed.
# --expose-gc lets an idle peer shrink its heap (src/peer/idle-gc.ts).
ENTRYPOINT ["tini", "--", "env", "LD_PRELOAD=libjemalloc.so.2", \
  "MALLOC_CONF=narenas:1,tcache:false,background_thread:true,thp:never,lg_extent_max_active_fit:20", \
  "node", "--max-semi-space-size=1", "--heap-growing-percent=100", "--no-sparkplug", "--expose-gc", "dist/peer.js"]
