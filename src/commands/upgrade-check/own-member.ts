/** Describes how the member of this host gets another release, and which flags lead to it. */
import { argument, option, sh, type ShellText } from '../../base/text/shell.ts';
import { type Step, step } from '../../base/text/step.ts';
import type { HostOptions } from '../../host/find.ts';
import { type Host, isRancher } from '../../host/host.ts';
import type { ConnectionOptions } from '../../ui/connection-flags.ts';

/** Returns how a static pod gets a chosen release, as the end of a sentence. Each release of kubeadm has one etcd. */
export function describeImageChange(host: Host | undefined): string {
  const control = host?.service?.control;
  if (control?.kind !== 'pod') return '';
  return `; set the image in ${control.manifest}, because kubeadm upgrade installs only the etcd of its own release, or that of etcd.local.imageTag`;
}

/** Returns the step that installs a release, unless the host has it, and starts it. */
export function installStep(host: Host | undefined, release: string, isInstalled: boolean): Step {
  const control = host?.service?.control;
  if (host && isRancher(host))
    return step(`upgrade ${host.kind} on this host to a release that has etcd ${release}`);
  if (control?.kind === 'pod') return step(`install etcd ${release} here${describeImageChange(host)}`);
  if (control?.kind === 'container')
    return step(
      `create the container ${control.name} again, with an image of etcd ${release} and the same volume`,
    );
  const text = isInstalled
    ? `restart etcd, so that it runs ${release}`
    : `install etcd ${release} here, and restart it`;
  return control?.kind === 'unit' ? step(text, sh`systemctl restart ${argument(control.unit)}`) : step(text);
}

/** Returns the given flags that select the host or the endpoints, each after a space. A login is left to the variables. */
export function accessFlags(options: HostOptions & ConnectionOptions): ShellText {
  const { root, installation, endpoints = [], cacert, cert, key } = options;
  const given = Object.entries({ root, installation, endpoints: endpoints.join(), cacert, cert, key });
  const flags = given.flatMap(([name, value]) => (value ? option(name, value) : []));
  if (options.insecureSkipTlsVerify) flags.push(option('insecure-skip-tls-verify'));
  return flags.length > 0 ? sh` ${flags}` : sh``;
}
