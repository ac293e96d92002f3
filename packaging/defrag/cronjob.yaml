apiVersion: batch/v1
kind: CronJob
metadata:
  name: etcdkit-defrag
  namespace: kube-system
spec:
  schedule: '0 5 * * 0'
  concurrencyPolicy: Forbid
  # A run that was missed is not made up for, because it pauses each member.
  startingDeadlineSeconds: 3600
  jobTemplate:
    spec:
      backoffLimit: 0
      activeDeadlineSeconds: 7200
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          # etcd listens on the loopback address of the node.
          hostNetwork: true
          nodeSelector:
            kubernetes.io/hostname: control-plane-1 # Change: one node of the control plane.
          tolerations:
            - key: node-role.kubernetes.io/control-plane
              effect: NoSchedule
          containers:
            - name: defrag
              image: localhost/etcdkit:0.4.0 # Imported on the node, or use your registry.
              imagePullPolicy: IfNotPresent
              args:
                - ctl
                - defrag
                - --cluster
                - --min-free=30
                - --endpoints=https://127.0.0.1:2379
                - --cacert=/pki/ca.crt
                - --cert=/pki/healthcheck-client.crt
                - --key=/pki/healthcheck-client.key
                - --write-out=prometheus
                - --output=/metrics/etcdkit-defrag.prom
              # Only root can read the client key. The container has no capabilities.
              securityContext:
                runAsUser: 0
                runAsGroup: 0
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
                seccompProfile: { type: RuntimeDefault }
              resources:
                requests: { cpu: 50m, memory: 128Mi }
              volumeMounts:
                - { name: ca, mountPath: /pki/ca.crt, readOnly: true }
                - { name: cert, mountPath: /pki/healthcheck-client.crt, readOnly: true }
                - { name: key, mountPath: /pki/healthcheck-client.key, readOnly: true }
                - { name: metrics, mountPath: /metrics }
          volumes:
            # The folder of these files also holds the key of the CA.
            - name: ca
              hostPath: { path: /etc/kubernetes/pki/etcd/ca.crt, type: File }
            - name: cert
              hostPath: { path: /etc/kubernetes/pki/etcd/healthcheck-client.crt, type: File }
            - name: key
              hostPath: { path: /etc/kubernetes/pki/etcd/healthcheck-client.key, type: File }
            - name: metrics
              # To export the metrics, replace emptyDir by:
              # hostPath: { path: /var/lib/node_exporter/textfile_collector, type: Directory }
              emptyDir: {}
