# Restores the newest backup on trial every week. The server listens only on sockets in the pod's /tmp.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: etcdkit-drill
  namespace: kube-system
spec:
  schedule: '30 5 * * 2'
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
            - name: drill
              image: localhost/etcdkit:0.4.0 # Imported on the node, or use your registry.
              imagePullPolicy: IfNotPresent
              env:
                - name: DESTINATION
                  value: /backups # The volume below, or s3://BUCKET/PREFIX.
              envFrom:
                # For S3, the AWS_* variables.
                - secretRef: { name: etcdkit-s3, optional: true }
              args:
                - drill
                - $(DESTINATION)
                - --max-age=26h
                # For encrypted backups, mount the secret keys of age from a Secret, and add:
                # - --identity=/keys/identity
                - --write-out=prometheus
                - --output=/metrics/etcdkit-drill.prom
              # Only root can read the folder of backup-cronjob.yaml. The container has no capabilities.
              securityContext:
                runAsUser: 0
                runAsGroup: 0
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
                seccompProfile: { type: RuntimeDefault }
              resources:
                requests: { cpu: 250m, memory: 512Mi }
              volumeMounts:
                - { name: backups, mountPath: /backups, readOnly: true }
                - { name: metrics, mountPath: /metrics }
                # This needs room for two copies of the database.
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
