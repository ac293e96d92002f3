apiVersion: batch/v1
kind: CronJob
metadata:
  name: etcdkit-verify
  namespace: kube-system
spec:
  schedule: '30 4 * * *'
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A second attempt would find the same damage.
      backoffLimit: 0
      activeDeadlineSeconds: 7200
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          nodeSelector:
            kubernetes.io/hostname: control-plane-1 # Change: the node with the backups.
          tolerations:
            - key: node-role.kubernetes.io/control-plane
              effect: NoSchedule
          containers:
            - name: verify
              image: localhost/etcdkit:0.4.0 # Imported on the node, or use your registry.
              imagePullPolicy: IfNotPresent
              env:
                - name: DESTINATION
                  value: /backups # The volume below, or s3://BUCKET/PREFIX.
              envFrom:
                # For S3, the AWS_* variables.
                - secretRef: { name: etcdkit-s3, optional: true }
              args:
                - snapshot
                - verify
                - $(DESTINATION)
                - --max-age=26h
                - --write-out=prometheus
                - --output=/metrics/etcdkit.prom
              securityContext:
                runAsNonRoot: true
                runAsUser: 65532
                runAsGroup: 65532
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
                seccompProfile: { type: RuntimeDefault }
              resources:
                requests: { cpu: 100m, memory: 256Mi }
              volumeMounts:
                - { name: backups, mountPath: /backups, readOnly: true }
                - { name: metrics, mountPath: /metrics }
                # Compressed backups are unpacked here, one at a time.
                - { name: tmp, mountPath: /tmp }
          volumes:
            - name: backups
              hostPath: { path: /var/backups/etcd, type: DirectoryOrCreate }
            - name: metrics
              # To export the metrics, replace emptyDir by:
              # hostPath: { path: /var/lib/node_exporter/textfile_collector, type: Directory }
              emptyDir: {}
            - name: tmp
              emptyDir: {}
