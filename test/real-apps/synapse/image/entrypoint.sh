#!/bin/sh
# `generate` writes the configuration and the signing key to /data. Without a command, runs the
# server. Starts as root, and runs Synapse as user 991.
set -eu

config=/data/homeserver.yaml
synapse() {
    exec setpriv --reuid 991 --regid 991 --clear-groups python -m synapse.app.homeserver --config-path $config "$@"
}

cd /data
case "${1:-run}" in
generate)
    chown 991:991 /data
    (synapse --generate-config --server-name "$SYNAPSE_SERVER_NAME" --report-stats no --data-directory /data --open-private-ports)
    # The generated logging configuration writes to a file. A container logs to its output.
    sed -i '/^log_config:/d' $config
    ;;
run)
    if [ ! -e $config ]; then
        echo "$config does not exist. Run the generate command first." >&2
        exit 2
    fi
    synapse --config-path /etc/synapse/offline.yaml
    ;;
*) exec "$@" ;;
esac
