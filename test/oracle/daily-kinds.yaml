# Objects in states that the fixture lacks. kubectl.test.ts creates them, and then sets their status.
apiVersion: v1
kind: List
items:
  - { apiVersion: v1, kind: Namespace, metadata: { name: states } }
  - { apiVersion: v1, kind: ServiceAccount, metadata: { name: default, namespace: states } }
  - apiVersion: v1
    kind: Pod
    metadata: { name: crashing, namespace: states, labels: { app: crashing } }
    spec:
      nodeName: cordoned
      readinessGates: [{ conditionType: example.com/ready }]
      containers: [{ name: a, image: a }, { name: b, image: b }]
    status:
      phase: Running
      podIP: 10.0.0.7
      conditions: [{ type: example.com/ready, status: 'True' }]
      containerStatuses:
        - { name: a, image: a, imageID: a, ready: true, restartCount: 0, state: { running: {} } }
        - name: b
          image: b
          imageID: b
          ready: false
          restartCount: 7
          state: { waiting: { reason: CrashLoopBackOff } }
          lastState: { terminated: { exitCode: 1, finishedAt: '2020-01-01T00:00:00Z' } }
  - apiVersion: v1
    kind: Pod
    metadata: { name: initializing, namespace: states }
    spec:
      initContainers: [{ name: first, image: a }, { name: second, image: a }]
      containers: [{ name: a, image: a }]
    status:
      phase: Pending
      initContainerStatuses:
        - {
            name: first,
            image: a,
            imageID: a,
            ready: true,
            restartCount: 0,
            state: { terminated: { exitCode: 0 } },
          }
        - {
            name: second,
            image: a,
            imageID: a,
            ready: false,
            restartCount: 2,
            state: { terminated: { exitCode: 3 } },
          }
  - apiVersion: v1
    kind: Pod
    metadata: { name: evicted, namespace: states }
    spec: { containers: [{ name: a, image: a }] }
    status: { phase: Failed, reason: Evicted, message: The node was low on memory. }
  - apiVersion: v1
    kind: Pod
    metadata: { name: gated, namespace: states }
    spec: { schedulingGates: [{ name: example.com/quota }], containers: [{ name: a, image: a }] }
  - apiVersion: v1
    kind: Node
    metadata:
      { name: cordoned, labels: { node-role.kubernetes.io/control-plane: '', kubernetes.io/role: edge } }
    spec: { unschedulable: true }
    status:
      conditions: [{ type: Ready, status: Unknown }]
      addresses: [{ type: InternalIP, address: 10.0.0.1 }, { type: ExternalIP, address: 192.0.2.7 }]
  - apiVersion: v1
    kind: Service
    metadata: { name: balanced, namespace: states }
    spec:
      type: LoadBalancer
      externalIPs: [192.0.2.8]
      selector: { app: crashing, tier: web }
      ports: [{ name: a, port: 80 }, { name: b, port: 53, protocol: UDP }]
    status: { loadBalancer: { ingress: [{ hostname: lb.example.com }, { ip: 192.0.2.9 }] } }
  - apiVersion: v1
    kind: Service
    metadata: { name: external, namespace: states }
    spec: { type: ExternalName, externalName: db.example.com }
  - apiVersion: networking.k8s.io/v1
    kind: Ingress
    metadata: { name: front, namespace: states }
    spec:
      tls: [{ hosts: [a.example.com] }]
      defaultBackend: { service: { name: balanced, port: { number: 80 } } }
      rules:
        [{ host: a.example.com }, { host: b.example.com }, { host: c.example.com }, { host: d.example.com }]
    status: { loadBalancer: { ingress: [{ ip: 192.0.2.9 }] } }
  - apiVersion: v1
    kind: PersistentVolume
    metadata: { name: released }
    spec:
      capacity: { storage: 1536Mi }
      accessModes: [ReadWriteMany, ReadWriteOnce]
      claimRef: { namespace: states, name: gone }
      hostPath: { path: /data }
    status: { phase: Released }
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata: { name: pending, namespace: states }
    spec: { accessModes: [ReadWriteOnce], storageClassName: slow, resources: { requests: { storage: 1Gi } } }
  - apiVersion: batch/v1
    kind: Job
    metadata: { name: suspended, namespace: states }
    spec:
      suspend: true
      parallelism: 3
      template: { spec: { restartPolicy: Never, containers: [{ name: a, image: a }] } }
    status: { conditions: [{ type: Suspended, status: 'True' }] }
  - apiVersion: v1
    kind: ReplicationController
    metadata: { name: old, namespace: states }
    spec: { template: { metadata: { labels: { app: old } }, spec: { containers: [{ name: a, image: a }] } } }
  - apiVersion: v1
    kind: Event
    metadata: { name: crashing.1, namespace: states }
    involvedObject:
      { apiVersion: v1, kind: Pod, name: crashing, namespace: states, fieldPath: 'spec.containers{b}' }
    type: Warning
    reason: BackOff
    message: Back-off restarting failed container
    source: { component: kubelet, host: cordoned }
    count: 7
    firstTimestamp: '2020-01-01T00:00:00Z'
    lastTimestamp: '2021-01-01T00:00:00Z'
