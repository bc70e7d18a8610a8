# Prometheus alerting rules. ShoalDown expects the scrape job to be named "shoal".
groups:
  - name: shoal
    rules:
      - alert: ShoalDown
        expr: up{job="shoal"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The node does not answer
          description: Check its power and network, then run shoal doctor on it.
      - alert: ShoalNoQuorum
        expr: shoal_cluster_quorum == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The cluster has no quorum
          description: Streams continue, but logins and changes fail. Start the missing nodes.
      - alert: ShoalPeerDown
        expr: min without (node) (shoal_transport_peer_alive) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Another node is unreachable
          description: Run shoal cluster status to see which.
      - alert: ShoalDiskLow
        expr: shoal_blob_free_bytes - shoal_blob_reserve_bytes < 1e9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Less than 1 GB is left for recordings
          description: Delete recordings or set a retention limit under Admin > System > Storage.
      - alert: ShoalDiskFull
        expr: shoal_cluster_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: The disk is full
          description: The node rejects changes until you free up space.
      - alert: ShoalRecordingFails
        expr: increase(shoal_recorder_faults_total[10m]) > 0 or increase(shoal_recorder_lost_seconds_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: A recording is losing media
          description: Run shoal doctor to check the disk.
      - alert: ShoalReplicasMissing
        expr: shoal_copies_lacking_recordings > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Recordings have too few replicas
          description: Check that the other nodes are running and have free space.
      - alert: ShoalBucketFails
        expr: shoal_copies_bucket_working == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: S3 requests fail
          description: The log has the server's message.
      - alert: ShoalEncoderUnstable
        expr: sum without (departure) (increase(shoal_broadcast_sessions_total{departure="lost"}[10m])) > 3
        labels: {severity: warning}
        annotations:
          summary: An encoder keeps losing its connection
          description: Connect it by cable or lower its bit rate.
      - alert: ShoalDeadAir
        expr: max_over_time(shoal_deadair_streams[2m]) > 0
        labels: {severity: critical}
        annotations:
          summary: A stream has no source or is silent
          description: Check the encoder and its input. The log and the owner's notifications name the stream.
      - alert: ShoalConnectionsRefused
        expr: sum without (listener) (increase(shoal_listen_refused_connections_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Clients are refused at a connection limit
          description: Raise listen.max_connections or add a node.
      - alert: ShoalUndervoltage
        expr: max_over_time(shoal_board_undervoltage[15m]) == 1
        labels: {severity: critical}
        annotations:
          summary: The supply voltage is too low
          description: Use the board's official power supply.
      - alert: ShoalOverheating
        expr: shoal_board_temperature_celsius >= 80 or shoal_board_throttled == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The board is hot or throttled
          description: Improve its cooling and check its power supply.
