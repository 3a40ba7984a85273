# The temporary machine of `lab once`: a lab machine with the programs that the tests expect on a host.
ARG MACHINE
ARG NODE
FROM ${NODE} AS node

FROM ${MACHINE}
RUN apt-get update && apt-get install -y --no-install-recommends libatomic1 libstdc++6 python3 rsync \
 && rm -rf /var/lib/apt/lists/*
COPY --from=node /usr/local/bin/ /usr/local/bin/
COPY --from=node /usr/local/lib/node_modules/ /usr/local/lib/node_modules/
COPY copy-project.sh /usr/local/lib/covey-lab/
