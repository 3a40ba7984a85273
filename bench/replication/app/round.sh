#!/bin/sh
# round.sh init VOLUME SCALE: creates a database with PostgreSQL's default settings.
# round.sh start|stop VOLUME: starts or stops its server, which runs only during its own rounds.
# round.sh load VOLUME OPTION...: runs pgbench, and appends the time to VOLUME/clock meanwhile.
set -eu
command=$1 volume=$2
shift 2
export PGDATA=$volume/db
start() { pg_ctl --silent --log=/tmp/postgres.log start; }
stop() { pg_ctl --silent stop; }
case $command in
  init)
    initdb --no-sync > /dev/null
    start
    pgbench --initialize --quiet --scale="$1"
    stop
    ;;
  start | stop) $command ;;
  load)
    perl -MTime::HiRes=time,sleep -e '$| = 1; while (1) { printf "%d\n", 1000 * time; sleep 0.1 }' >> "$volume/clock" &
    trap "kill $!" EXIT
    pgbench "$@"
    ;;
esac
