// `npm start`: runs the main commands on the data of a real Kubernetes cluster, and leaves the files in ./demo.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { styleText } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { readFixture, unpackInto } from '../dist/test/support/fixtures.js';

const PROGRAM = fileURLToPath(new URL('../bin/etcdkit.js', import.meta.url));
const FACTS = new URL('../test/host/doctor/states/kubeadm-zeroed-page.json', import.meta.url);
const PAGE_SIZE = 4096;
const EXIT_DAMAGE = 3;
const OWN_MEMBERS = ['member.etcd', 'damaged.etcd', 'a.etcd', 'b.etcd', 'c.etcd'];
const OWN_NAMES = [...OWN_MEMBERS, 'bin/etcdkit', 'restored', 'rescued.db'];

// The commands must not find the etcd of this machine, or take its settings. A busy machine must not fail them.
const env = {
  PATH: process.env.PATH,
  ETCDKIT_ROOT: '.',
  ETCDCTL_DIAL_TIMEOUT: '10m',
  ETCDCTL_COMMAND_TIMEOUT: '10m',
};
// No etcd runs on these new copies, so they are safe on a host without locks.
const canLock = process.platform === 'darwin' || !spawnSync('flock', ['--help']).error;
const lockFlag = canLock ? '' : ' --no-lock';

const print = (text) => fs.writeSync(1, `${text}\n`);
const paint = (style, text) => (process.stdout.hasColors?.() ? styleText(style, text) : text);
const explain = (text) => print(paint('cyan', `\n# ${text}`));
const show = (line) => print(paint('bold', `$ etcdkit ${line}`));
const argsOf = (line) => [PROGRAM, ...line.split(' ')];

function fail(reason) {
  process.stderr.write(`npm start failed: ${reason}\n`);
  process.exit(1);
}

function run(line, { exitCode = 0, isShown = true } = {}) {
  if (isShown) show(line);
  const stdio = ['ignore', isShown ? 'inherit' : 'ignore', 'inherit'];
  const { status, signal } = spawnSync(process.execPath, argsOf(line), { env, stdio });
  if (status !== exitCode) fail(`etcdkit ${line} ended with ${status ?? signal}, not with ${exitCode}`);
}

/** Starts the bundled server, and returns its process and the endpoint that it prints. */
async function serve(line) {
  show(`${line} &`);
  const server = spawn(process.execPath, argsOf(line), { env, stdio: ['ignore', 'pipe', 'pipe'] });
  process.on('exit', () => server.kill());
  let log = '';
  server.stderr.on('data', (text) => (log += text));
  const closed = once(server, 'close');
  for await (const printed of createInterface({ input: server.stdout })) {
    print(printed);
    const address = /--endpoints (\S+)/.exec(printed)?.[1];
    if (address) return { server, address };
  }
  await closed;
  return fail(`the server did not start\n${log}`);
}

/** Enters ./demo, and replaces only the files of an earlier run. They are also the inputs of the README's examples. */
function prepare() {
  if (fs.existsSync('demo') && !fs.lstatSync('demo/bin/etcdkit', { throwIfNoEntry: false }))
    fail('the folder demo is not from an earlier run; move it away');
  fs.mkdirSync('demo/bin', { recursive: true });
  process.chdir('demo');
  for (const name of OWN_NAMES) fs.rmSync(name, { recursive: true, force: true });
  fs.symlinkSync(PROGRAM, 'bin/etcdkit');
  fs.writeFileSync('earlier.db', gunzipSync(readFixture('kubernetes/k8s-small-3.6.db.gz')));
  fs.writeFileSync('backup.db', gunzipSync(readFixture('kubernetes/k8s-small-after-3.6.db.gz')));
  fs.writeFileSync('facts.json', fs.readFileSync(FACTS));
  fs.cpSync('backup.db', 'backups/backup.db');
  for (const name of ['member.etcd', 'damaged.etcd']) {
    unpackInto('kubernetes/k8s-small-datadir-3.6.tar.gz', '.');
    fs.renameSync('k8s-small.etcd', name);
  }
  const cluster = 'a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380';
  run(`restore backup.db --all-members . --initial-cluster ${cluster}`, { isShown: false });
}

function zeroPage(path, id) {
  const fd = fs.openSync(path, 'r+');
  fs.writeSync(fd, Buffer.alloc(PAGE_SIZE), 0, PAGE_SIZE, id * PAGE_SIZE);
  fs.closeSync(fd);
}

prepare();

explain('Verify a backup of a Kubernetes cluster, and restore it.');
run('verify backup.db');
run('restore backup.db --all-members restored');

explain('Defragment a stopped member. Migrate the restored one to the next version of etcd.');
run(`defrag --data-dir member.etcd${lockFlag}`);
run(`migrate --data-dir restored/default.etcd --target-version 3.7${lockFlag}`);

explain('Why is etcd down? These facts were recorded on a broken host of kubeadm, not on this machine.');
run('doctor --facts facts.json', { exitCode: EXIT_DAMAGE });

explain('damaged.etcd has a zeroed page too, but no other member. Recover its data.');
zeroPage('damaged.etcd/member/snap/db', 40);
run('recover damaged.etcd -o rescued.db');

explain('List its Kubernetes objects, without kubectl.');
run('k8s get rescued.db pods -n kube-system -l k8s-app=kube-dns');

explain("Serve the result with etcd's API, and read from it.");
const { server, address } = await serve('serve rescued.db');
run(`ctl --endpoints ${address} get /registry/namespaces/default --keys-only`);
server.kill();
const [exitCode, signal] = await once(server, 'exit');
if (exitCode !== 0 && signal !== 'SIGTERM') fail(`the server ended with ${exitCode ?? signal}`);

print('The files are in demo/, until the next run replaces them. To try the README on them:');
print('  cd demo && export PATH="$PWD/bin:$PATH"');
