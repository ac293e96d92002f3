# Checks the age of the backups every hour. It reads only their names, so it needs no secret key.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: etcdkit-list
  namespace: kube-system
spec:
  schedule: '45 * * * *'
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 1800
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
            - name: list
              image: localhost/etcdkit:0.4.0 # Imported on the node, or use your registry.
              imagePullPolicy: IfNotPresent
              env:
                - name: DESTINATION
                  value: /backups # The volume below, or s3://BUCKET/PREFIX.
              envFrom:
                # For S3, the AWS_* variables.
                - secretRef: { name: etcdkit-s3, optional: true }
              args:
                - backup
                - ls
                - $(DESTINATION)
                - --max-age=26h
                - --write-out=prometheus
                - --output=/metrics/etcdkit-list.prom
              # Only root can read the folder of backup-cronjob.yaml. The container has no capabilities.
              securityContext:
                runAsUser: 0
                runAsGroup: 0
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
                seccompProfile: { type: RuntimeDefault }
              resources:
                requests: { cpu: 100m, memory: 128Mi }
              volumeMounts:
                - { name: backups, mountPath: /backups, readOnly: true }
                - { name: metrics, mountPath: /metrics }
          volumes:
            - name: backups
              hostPath: { path: /var/backups/etcd, type: DirectoryOrCreate }
            - name: metrics
              # To export the metrics, replace emptyDir by:
              # hostPath: { path: /var/lib/node_exporter/textfile_collector, type: Directory }
              emptyDir: {}
