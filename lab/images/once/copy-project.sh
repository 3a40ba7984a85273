#!/bin/sh
# Copies the host's checkout into the current directory, and installs its dependencies. The host's own
# may be for another operating system, and commands that run as root must not write to the checkout.
#   copy-project.sh SOURCE
set -eu
tar -C "$1" --anchored --exclude ./node_modules --exclude ./.lab --exclude ./dist -cf /tmp/project.tar .
tar --no-same-owner --no-same-permissions -xf /tmp/project.tar
rm /tmp/project.tar
# The repository of a git worktree is mounted, and belongs to the host's user.
git config --system --add safe.directory "$PWD"
# All temporary machines share node_modules.
flock node_modules /usr/local/bin/node lab/start.mjs --install
