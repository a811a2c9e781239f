# Prometheus alert rules for Firn; docs/operations/monitoring.md explains each one.
# Every node reports the cluster-wide metrics, so those rules give one alert per scrape job.
groups:
  - name: firn
    rules:
      # The delay lets repair clear extents whose bad shards are in different stripes.
      - alert: FirnObjectsUnreadable
        expr: max by (namespace, job) (firn_objects_unreadable) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} objects cannot be read"
          description: Bring back the drives that are out. Run firn verify to list the objects.
      - alert: FirnRefusesWrites
        expr: min by (namespace, job) (firn_write_quorum) == 0 or min by (namespace, job) (firn_metadata_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Writes fail for lack of a write quorum or a metadata leader
          description: Run firn status to see which nodes and drives are down.
      - alert: FirnFull
        expr: min by (namespace, job) (firn_drive_free_bytes) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A drive is full
          description: Uploads over 16 KiB fail once every set has a full drive. Delete objects or add drives.
      - alert: FirnInvariantViolated
        expr: firn_invariant_violations_total > 0
        labels: {severity: warning}
        annotations:
          summary: "An internal check stopped a request or a job on {{ $labels.instance }}"
          description: This is a bug in Firn. Report the lines with "invariant violated" in the log of that node.
      - alert: FirnRedundancyLow
        expr: max by (namespace, job) (firn_objects_below_full_redundancy) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} objects are below full redundancy"
          description: Run firn status to see whether repair is running or waiting for a drive.
      - alert: FirnRepairFailing
        expr: firn_repair_failing_extents > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Repair of {{ $value }} extents keeps failing on {{ $labels.instance }}"
          description: The log of that node gives the reason.
      - alert: FirnObjectHealthUnknown
        expr: firn_write_quorum unless firn_objects_unreadable
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot count unreadable objects"
          description: The node cannot read the metadata. Run firn status against it for the reason.
      # Includes the drives of a node that is down. A restart marks them out briefly.
      - alert: FirnDriveOut
        expr: max by (namespace, job) (firn_drives{state="out"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} drives are out"
          description: Run firn status to see which.
      - alert: FirnNodeUnreachable
        expr: max by (namespace, job) (firn_nodes{state="lost"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes are unreachable"
          description: Run firn status to see which, and why.
      - alert: FirnDriveFull
        expr: firn_drive_free_bytes / firn_drive_capacity_bytes < 0.1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Drive {{ $labels.drive }} of {{ $labels.instance }} is over 90% full"
          description: Delete objects or add drives.
      - alert: FirnQuotaFull
        expr: max by (namespace, job, code) (firn_health_problems{code=~"quota_full|quota_nearly_full"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} buckets have the health entry {{ $labels.code }}"
          description: Writes beyond a quota get 403. Run firn status to see the buckets.
      - alert: FirnClockWrong
        expr: max by (namespace, job) (firn_clock_difference_seconds) > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of two nodes differ by {{ $value }} seconds"
          description: A node whose clock is 15 minutes off rejects every signed request. firn status marks the node.
      - alert: FirnTierDamaged
        expr: sum by (namespace, job, tier) (increase(firn_tier_errors_total{kind="corrupt"}[1h])) > 0
        labels: {severity: critical}
        annotations:
          summary: "An object in the tier {{ $labels.tier }} is missing or damaged"
          description: The log of firnd names it. Restore it in the tier's store.
      - alert: FirnTierUnavailable
        expr: sum by (namespace, job, tier) (increase(firn_tier_errors_total{kind="unavailable"}[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Requests to the tier {{ $labels.tier }} keep failing"
          description: Its objects cannot be read, and transitions wait. Run firn tier check.
      - alert: FirnTierNeedsRecovery
        expr: max by (namespace, job, tier) (firn_tier_needs_recovery) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The tier {{ $labels.tier }} is paused after a metadata restore or a copy of the drives"
          description: Run firn tier recover.
      - alert: FirnLifecyclePaused
        expr: firn_lifecycle_paused > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Lifecycle is paused on {{ $labels.instance }}"
          description: Nothing expires while the node distrusts its clock. Check the system time.
      # The entries of the health list that no other rule covers.
      - alert: FirnNeedsAttention
        expr: >-
          max by (namespace, job, code)
          (firn_health_problems{code=~"backup_failed|backup_not_whole|backup_overdue|deletion_paused|key_unusable|metadata_full|versions_missing"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The health list has the entry {{ $labels.code }}"
          description: Run firn status to see the cause and the remedy.
      - alert: FirnBucketBackupFailing
        expr: >-
          max by (namespace, job, code)
          (firn_health_problems{code=~"bucket_backup_(expiry|failing|incomplete|lagging)"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} bucket backups have the health entry {{ $labels.code }}"
          description: Run firn status to see the buckets, the cause and the remedy.
      # A change waits for --interval, which is at most an hour. An idle bucket gets a point about every 20 hours.
      - alert: FirnBucketBackupOld
        expr: >-
          max by (namespace, job, bucket) (firn_bucket_backup_lag_seconds) > 2 * 3600
          or max by (namespace, job, bucket) (firn_bucket_backup_age_seconds) > 2 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The backup of bucket {{ $labels.bucket }} is {{ $value | humanizeDuration }} behind"
          description: A restore would lose the changes since its newest point. Run firn backup list to see its state.
      # Raise the threshold if --backup-interval is longer than a day.
      - alert: FirnMetadataBackupOld
        expr: max by (namespace, job) (firn_metadata_backup_age_seconds) > 2 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "No metadata backup has succeeded for {{ $value | humanizeDuration }}"
          description: Run firn status to see the cause.
      - alert: FirnEventsDelayed
        expr: max by (namespace, job, target) (firn_event_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Events for {{ $labels.target }} are {{ $value | humanizeDuration }} behind"
          description: Run firn event-target list to see the error.
      - alert: FirnSiteLagging
        expr: max by (namespace, job, replica) (firn_site_lag_max_seconds) > 900
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Site {{ $labels.replica }} is {{ $value | humanizeDuration }} behind"
          description: A failover would lose these changes. Run firn site status to see the buckets.
      # The lag is unknown without contact, so FirnSiteLagging is silent then.
      - alert: FirnSiteUnreachable
        expr: max by (namespace, job, peer) (firn_site_reachable) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No contact with site {{ $labels.peer }}"
          description: It does not respond, or no longer accepts this site. Run firn site status for the reason.
      - alert: FirnReplicaStopped
        expr: max by (namespace, job, replica, state) (firn_site_buckets{state=~"stalled|diverged|conflict"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} buckets at site {{ $labels.replica }} have the state {{ $labels.state }}"
          description: They receive no changes. Run firn site status for the reason.
      - alert: FirnReplicationLagging
        expr: max by (namespace, job, target) (firn_bucket_replication_lag_seconds) > 900
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Replication to {{ $labels.target }} is {{ $value | humanizeDuration }} behind"
          description: Run firn replication-target list to see the error.
      - alert: FirnReplicationFailing
        expr: >-
          max by (namespace, job, target) (firn_bucket_replication_failed_versions) > 0
          or max by (namespace, job, target) (firn_bucket_replication_stalled_buckets) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The target {{ $labels.target }} rejects versions, or a bucket cannot advance"
          description: Run firn replication-target list to see the versions and the error.
      # The pause between the attempts at one table grows to six hours.
      - alert: FirnTableJobsFailing
        expr: >-
          sum by (namespace, job, job_name) (increase(firn_table_jobs_total{outcome="failed"}[1d])) > 3
          and sum by (namespace, job, job_name) (increase(firn_table_jobs_total{outcome="failed"}[7h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "The table job {{ $labels.job_name }} keeps failing"
          description: Run firn table list to see the table, and firn table show for the reason.
      - alert: FirnTableUnreadable
        expr: >-
          sum by (namespace, job) (increase(firn_table_load_failures_total[1d])) > 3
          and sum by (namespace, job) (increase(firn_table_load_failures_total[7h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Maintenance cannot load a table"
          description: The log of firnd names the table and the reason.
      - alert: FirnTableMaintenanceBehind
        expr: max by (namespace, job) (firn_table_queue_lag_seconds) > 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A table has waited {{ $value | humanizeDuration }} for maintenance"
          description: Raise --table-jobs or --table-cpu, or look for a job that hangs with firn table list.
      # The pause between the polls of a failing catalog grows to ten minutes.
      - alert: FirnCatalogPollsFailing
        expr: sum by (namespace, job) (increase(firn_table_poll_failures_total[1h])) > 3
        labels: {severity: warning}
        annotations:
          summary: "Polls of another catalog keep failing"
          description: Its tables are not maintained. The log of the metadata leader names the catalog.
      - alert: FirnKmsFailing
        expr: sum by (namespace, job) (increase(firn_kms_requests_total{outcome=~"failed|rejected"}[5m])) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Requests to Vault keep failing"
          description: Encrypted objects cannot be read or written. Run firn kms status for the reason.
      - alert: FirnAuthorizerUnavailable
        expr: sum by (namespace, job) (increase(firn_auth_rejections_total{reason="authorizer_unavailable"}[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The external authoriser does not respond"
          description: Only the root credential works until it is back.
      - alert: FirnAuditRecordsDropped
        expr: sum by (namespace, job, sink) (increase(firn_audit_dropped_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Audit records were not written to the {{ $labels.sink }}"
          description: Check the audit file, or the event target that receives the records.
      - alert: FirnCertificateEnds
        expr: firn_tls_certificate_expiry_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: Replace the certificate files. firnd reloads them without a restart.
