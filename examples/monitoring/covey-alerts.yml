groups:
  - name: covey
    rules:
      - alert: CoveyPeerDown
        expr: up{job="covey"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot reach the peer on {{ $labels.node }}. If only the peer is down, the node's apps and routes keep working."
          action: "On {{ $labels.node }}: docker start covey-peer; docker logs covey-peer"
      - alert: CoveyPeerNotReady
        expr: min by (node, check) (covey_check_ok{check!="consul"}) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The peer on {{ $labels.node }} is not ready: its {{ $labels.check }} check is failing."
          action: "covey node doctor {{ $labels.node }}"
      - alert: CoveyConsulDown
        expr: covey_check_ok{check="consul"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The peer on {{ $labels.node }} cannot reach its Consul agent. The node keeps its current routes and cannot change any app."
          action: "On {{ $labels.node }}: docker start covey-consul; docker exec covey-consul consul members"
      - alert: CoveyConsulNoLeader
        expr: covey_consul_has_leader == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Consul on {{ $labels.node }} has no leader. Deploys, moves and failovers are not possible on that node."
          action: "covey status"
      - alert: CoveyRoutesBehind
        expr: covey_routes_behind_seconds > 30
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "The proxies on {{ $labels.node }} have not applied the newest app records."
          action: "covey node doctor {{ $labels.node }}"
      # This rule needs the series of all nodes in one Prometheus.
      - alert: CoveyGenerationsDiffer
        expr: max(covey_served_generation) - min(covey_served_generation) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The nodes serve different generations of the app records."
          action: "covey node list"
      - alert: CoveyQuarantined
        expr: max by (app, part) (covey_quarantined) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.part }} part of {{ $labels.app }} was rejected and is in quarantine. The app is served from its last valid configuration."
          action: "covey app show {{ $labels.app }}"
      - alert: CoveyContainerUnhealthy
        expr: sum by (app) (covey_containers{state="running", health="unhealthy"} or covey_containers{state="restarting"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Containers of {{ $labels.app }} are unhealthy or keep restarting."
          action: "covey app show {{ $labels.app }}; covey logs {{ $labels.app }}"
      - alert: CoveyMemberMissing
        expr: max by (app, service, member) (covey_member_healthy) == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The member of service {{ $labels.service }} of {{ $labels.app }} on {{ $labels.member }} is unhealthy or unreachable. Without a majority of its members, the service accepts no writes."
          action: "covey app show {{ $labels.app }}"
      - alert: CoveyServiceDown
        expr: min by (node, app, service) (covey_service_running) == 0
        # A deploy also stops services, and its health checks, update.sh and a possible undo can take minutes.
        # Increase this delay if your deploys take longer.
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Service {{ $labels.service }} of {{ $labels.app }} is down on {{ $labels.node }}: its container has stopped or is missing."
          action: "covey app show {{ $labels.app }}; covey logs {{ $labels.app }}"
      - alert: CoveyReplicationFailed
        expr: covey_replication_failed == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The replication of volume {{ $labels.volume }} of {{ $labels.app }} is failing."
          action: "covey volume list {{ $labels.app }}"
      - alert: CoveyReplicationLate
        expr: covey_replication_lag_seconds > 3 * covey_replication_interval_seconds + 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The replica of volume {{ $labels.volume }} is {{ $value | humanizeDuration }} old, which is more than three replication intervals."
          action: "covey volume list {{ $labels.app }}"
      - alert: CoveySlaveLost
        expr: covey_slave_lost == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.app }} has had no replica since its failover."
          action: "covey app show {{ $labels.app }}"
      - alert: CoveyBackupFailing
        expr: max by (app) (covey_backup_unhealthy) == 1
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "The backups of {{ $labels.app }} are failing, late or not scheduled."
          action: "covey status; covey backup list"
      - alert: CoveyBackupCheckFailed
        expr: max(covey_backup_repository_task_failed{task="check"}) == 1
        labels: { severity: critical }
        annotations:
          summary: "The check of the backup repository failed. Backups may not be restorable."
          action: "covey status; see docs/guides/backups.md"
      - alert: CoveyBackupPruneFailing
        expr: max(covey_backup_repository_task_failed{task="prune"}) == 1
        for: 3d
        labels: { severity: warning }
        annotations:
          summary: "Old backups cannot be removed, so the backup repository keeps growing."
          action: "covey status; see docs/guides/backups.md"
      - alert: CoveyUpdateFailed
        expr: covey_update_failed == 1
        # A failed update check is retried, and one rejection by a registry is not worth an alert.
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The scheduled update of {{ $labels.app }} has failed, so the app may run outdated images."
          action: "covey app outdated {{ $labels.app }}; covey app update {{ $labels.app }}"
      - alert: CoveySiteFailing
        expr: max by (app, node) (covey_site_failing) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "A site of {{ $labels.app }} responds with a server error or times out on {{ $labels.node }}."
          action: "covey status; covey logs {{ $labels.app }} --node {{ $labels.node }}"
      - alert: CoveySiteCertificateUnhealthy
        expr: covey_site_certificate_unhealthy == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The TLS certificate of {{ $labels.host }} ({{ $labels.app }}) is missing, or its renewal is overdue."
          action: "covey app show {{ $labels.app }}; on {{ $labels.node }}: docker logs covey-caddy"
      - alert: CoveyBackupNotProven
        expr: covey_backup_proof_failed == 1
        labels: { severity: warning }
        annotations:
          summary: "The test restore of the newest backup of {{ $labels.app }} failed."
          action: "covey backup list {{ $labels.app }}; covey backup verify {{ $labels.app }}"
      - alert: CoveyDataDiverged
        expr: covey_volume_diverged_snapshots > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.node }}, a former master of {{ $labels.app }}, has snapshots with data that the new master never received."
          action: "covey snapshot list {{ $labels.app }}; see docs/guides/recover-files.md"
      - alert: CoveyOperationsFail
        expr: sum by (kind) (increase(covey_operations_total{outcome="failed"}[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "At least one {{ $labels.kind }} operation failed in the last hour."
          action: "covey app history"
      - alert: CoveyPeerNotReached
        expr: count by (peer) (covey_peer_reached == 0) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The peer on {{ $labels.peer }} cannot be reached by gossip from {{ $value }} of the other nodes."
          action: "covey node list"
      - alert: CoveyCallsFail
        expr: sum by (node, method) (rate(covey_rpc_calls_total{code=~"INTERNAL|UNKNOWN"}[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.method }} calls to the peer on {{ $labels.node }} are failing with internal errors."
          action: "On {{ $labels.node }}: docker logs covey-peer"
      - alert: CoveyEventLoopLate
        expr: nodejs_eventloop_lag_p99_seconds{job="covey"} > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The peer on {{ $labels.node }} is overloaded: its event loop lags by more than 0.5 s."
          action: "covey node list; on {{ $labels.node }}: docker stats covey-peer"
      - alert: CoveyStoreFull
        expr: covey_store_free_bytes / covey_store_bytes < 0.1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "The volume store on {{ $labels.node }} has less than 10% free space. When it is full, writes and snapshots fail."
          action: "covey volume list --retention; see docs/guides/snapshots.md"
      - alert: CoveyHostDiskFull
        expr: covey_finding{check="host disk"} > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "A host disk on {{ $labels.node }} is nearly full ({{ $labels.state }}). If it contains a sparse volume store file, running out of space stops all apps that have data."
          action: "covey node doctor {{ $labels.node }}; see docs/guides/disk-space.md"
      - alert: CoveyDiskAtRisk
        expr: covey_finding{state="warning", check=~"disk growth|disk maintenance|store errors|store metadata"} > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The check '{{ $labels.check }}' reports a warning on {{ $labels.node }}."
          action: "covey node doctor {{ $labels.node }}; see docs/guides/disk-health.md"
      - alert: CoveyNodeUnwell
        expr: covey_finding{state="error", check!="host disk"} > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The check '{{ $labels.check }}' reports an error on {{ $labels.node }}."
          action: "covey node doctor {{ $labels.node }}"
      - alert: CoveyCertificateExpires
        expr: covey_certificate_end_timestamp_seconds - time() < 60 * 24 * 3600
        labels: { severity: warning }
        annotations:
          summary: "The node certificate of {{ $labels.node }} expires in {{ $value | humanizeDuration }}."
          action: 'covey cluster ca renew; see "Renew certificates" in docs/guides/node-certificates.md'
