groups:
  - name: etcdkit
    rules:
      - alert: EtcdBackupDamaged
        expr: etcdkit_backups{state="damaged"} > 0
        labels: { severity: warning }
        annotations:
          summary: 'Damaged backups in {{ $labels.directory }}: {{ $value }}'
      - alert: EtcdBackupNotVerified
        expr: etcdkit_backups{state=~"missing|unchecked|foreign"} > 0
        labels: { severity: warning }
        annotations:
          summary: 'Backups in {{ $labels.directory }} are {{ $labels.state }}'
      - alert: EtcdBackupNoneGood
        expr: etcdkit_backups{state="good"} == 0
        labels: { severity: critical }
        annotations:
          summary: 'There is no good backup in {{ $labels.directory }}'
      - alert: EtcdBackupTooOld
        expr: >-
          etcdkit_backup_check_timestamp_seconds - etcdkit_backup_newest_good_timestamp_seconds
          > etcdkit_backup_max_age_seconds
        labels: { severity: critical }
        annotations:
          summary: 'There is no recent good backup in {{ $labels.directory }}'
      # One job has stopped, and another one with the same destination hides that from the rule above.
      - alert: EtcdBackupSeriesSilent
        expr: >-
          etcdkit_backup_series_newest_timestamp_seconds
          < on (job, instance, directory, check) group_left ()
          (etcdkit_backup_check_timestamp_seconds - etcdkit_backup_max_age_seconds
          <= etcdkit_backup_newest_good_timestamp_seconds)
        labels: { severity: warning }
        annotations:
          summary: 'There is no recent backup from {{ $labels.source }} in {{ $labels.directory }}'
      - alert: EtcdBackupRevisionStuck
        expr: etcdkit_backup_revision_advanced == 0
        labels: { severity: warning }
        annotations:
          summary: 'The revision of the backups in {{ $labels.directory }} did not advance'
      - alert: EtcdBackupJobFailed
        expr: etcdkit_backup_job_success == 0
        labels: { severity: warning }
        annotations:
          summary: 'The last backup to {{ $labels.directory }} failed'
      - alert: EtcdBackupRevisionRegressed
        expr: etcdkit_backup_job_regressed == 1
        labels: { severity: critical }
        annotations:
          summary: 'etcd may have lost data since the previous backup in {{ $labels.directory }}'
      - alert: EtcdBackupCheckStale
        expr: time() - etcdkit_backup_check_timestamp_seconds > 26 * 3600
        labels: { severity: critical }
        annotations:
          summary: 'The backups in {{ $labels.directory }} were not checked for 26 hours'
      # In S3, a folder disappears with its last object.
      - alert: EtcdBackupSeriesGone
        expr: >-
          etcdkit_backup_check_timestamp_seconds offset 1d
          unless on (directory) etcdkit_backup_check_timestamp_seconds
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The backups in {{ $labels.directory }} are no longer checked'
      - alert: EtcdBackupCheckAbsent
        expr: absent(etcdkit_backup_check_timestamp_seconds)
        for: 1h
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus receives no metrics of the backup check'
      - alert: EtcdBackupRestoreNotProven
        expr: etcdkit_drill_success == 0 or time() - etcdkit_drill_timestamp_seconds > 8 * 86400
        labels: { severity: warning }
        annotations:
          summary: 'No proven restore of {{ $labels.directory }}: the last drill failed, or is older than 8 days'
      - alert: EtcdBackupDrillAbsent
        expr: absent(etcdkit_drill_timestamp_seconds)
        for: 8d
        labels: { severity: warning }
        annotations:
          summary: 'No proven restore: Prometheus has received no metrics of a drill for 8 days'
      - alert: EtcdBackupFollowLagging
        expr: etcdkit_follow_lag_seconds > 120 unless etcdkit_follow_stores_pieces == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The writes of the last {{ $value | humanizeDuration }} may be missing in {{ $labels.directory }}'
      # A job that is stopped, or whose host is down, has no current sample. The alert then ends after a day.
      - alert: EtcdBackupFollowSilent
        expr: time() - max_over_time(etcdkit_follow_timestamp_seconds[1d]) > 600
        labels: { severity: warning }
        annotations:
          summary: 'The continuous backup to {{ $labels.directory }} has not reported for 10 minutes'
      - alert: EtcdBackupFollowWithoutPieces
        expr: etcdkit_follow_stores_pieces == 0
        labels: { severity: warning }
        annotations:
          summary: 'Only backups are stored in {{ $labels.directory }}: the cluster has logins, so pass --encrypt-to'
      - alert: EtcdBackupPiecesLost
        expr: etcdkit_backup_piece_losses > 0
        labels: { severity: warning }
        annotations:
          summary: 'Pieces in {{ $labels.directory }} are missing or altered, so some moments may be lost'
