# Three members on h1. The rig has no DNS for pods, so they share the network of the host, each with its own ports.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
spec:
  replicas: 3
  serviceName: etcd-headless
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy: { whenScaled: Delete, whenDeleted: Delete }
  selector:
    matchLabels: { app: etcd }
  template:
    metadata:
      labels: { app: etcd }
    spec:
      hostNetwork: true
      hostAliases:
        - ip: 127.0.0.1
          hostnames: [etcd-0.etcd-headless, etcd-1.etcd-headless, etcd-2.etcd-headless]
      tolerations:
        - operator: Exists
      securityContext: { runAsUser: 1001, runAsGroup: 1001, fsGroup: 1001 }
      containers:
        - name: etcd
          image: localhost/etcd:@ETCD_TAG@
          env:
            - name: INDEX
              valueFrom:
                fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
            # Bitnami's chart sets these two. Only the scripts of its image read the second.
            - name: ETCD_INITIAL_CLUSTER
              value: etcd-0=http://etcd-0.etcd-headless:12380,etcd-1=http://etcd-1.etcd-headless:12381,etcd-2=http://etcd-2.etcd-headless:12382
            - name: ETCD_DISASTER_RECOVERY
              value: 'yes'
          command:
            - etcd
            - --name=etcd-$(INDEX)
            - --data-dir=/volume/data
            - --listen-client-urls=http://127.0.0.1:1237$(INDEX)
            - --advertise-client-urls=http://etcd-$(INDEX).etcd-headless:1237$(INDEX)
            - --listen-peer-urls=http://127.0.0.1:1238$(INDEX)
            - --initial-advertise-peer-urls=http://etcd-$(INDEX).etcd-headless:1238$(INDEX)
          volumeMounts:
            - { name: data, mountPath: /volume }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 1Gi }
