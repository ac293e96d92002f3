# Checks the backups of many clusters in one bucket, in four shards. It needs Kubernetes 1.33.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: etcdkit-fleet
spec:
  schedule: '30 4 * * *'
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      completionMode: Indexed
      completions: 4 # Change together with --shard.
      parallelism: 4
      # A killed pod is retried. An index that fails does not stop the others.
      backoffLimitPerIndex: 3
      activeDeadlineSeconds: 72000
      podFailurePolicy:
        rules:
          # An eviction or a lost node does not count as an attempt.
          - action: Ignore
            onPodConditions: [{ type: DisruptionTarget, status: 'True' }]
          # 3 is damage, and 2 a wrong flag. 1 is a stale folder, or storage that does not answer.
          # To retry after an outage of the storage, remove 1; a stale folder then costs the same retries.
          - action: FailIndex
            onExitCodes: { containerName: verify, operator: In, values: [1, 2, 3] }
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          containers:
            - name: verify
              image: localhost/etcdkit:0.4.0 # Imported on the nodes, or use your registry.
              imagePullPolicy: IfNotPresent
              args:
                - verify
                - s3://backups/ # Change: the bucket and the prefix.
                - --recursive
                - --shard=$(JOB_COMPLETION_INDEX)/4
                - --newest=1
                - --max-age=26h
                # For encrypted backups, mount the secret keys of age from a Secret, and add:
                # - --identity=/keys/identity
                - --write-out=prometheus
                - --output=/metrics/etcdkit-$(JOB_COMPLETION_INDEX).prom
              envFrom:
                # The AWS_* variables. With a role for the pod, set serviceAccountName instead.
                - secretRef: { name: etcdkit-fleet }
              securityContext:
                runAsNonRoot: true
                runAsUser: 65532
                runAsGroup: 65532
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
                seccompProfile: { type: RuntimeDefault }
              resources:
                requests: { cpu: 250m, memory: 256Mi }
              volumeMounts:
                - { name: metrics, mountPath: /metrics }
                # Backups are downloaded and unpacked here, one at a time.
                - { name: tmp, mountPath: /tmp }
          volumes:
            - name: metrics
              # To export the metrics, replace emptyDir by a ReadWriteMany claim that one node exporter reads.
              # A hostPath would keep old files, because a shard can run on another node each night.
              emptyDir: {}
            - name: tmp
              emptyDir: {}
