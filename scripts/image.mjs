// Builds the image of the Dockerfile as an OCI archive, without Docker: `npm run build:image -- [--fast]`.
// Needs Debian 12. Builds the binary for the architecture of this host first.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { readArguments, releaseName, run, say, sha256, TAR, VERSION, writeSums } from './release.mjs';

const WORK = 'release/.cache/image';
const LAYOUT = join(WORK, 'layout');
const PLATFORM = { architecture: process.arch === 'x64' ? 'amd64' : process.arch, os: 'linux' };
const DOCKERFILE = readFileSync('packaging/Dockerfile', 'utf8');
const { gzipLevel } = readArguments();

const instruction = (name) => new RegExp(`^${name} (.*)$`, 'm').exec(DOCKERFILE)[1];

/** Writes a blob and returns its descriptor. */
function addBlob(type, content) {
  const hash = sha256(content);
  writeFileSync(join(LAYOUT, 'blobs/sha256', hash), content);
  return {
    mediaType: `application/vnd.oci.image.${type}`,
    digest: `sha256:${hash}`,
    size: Buffer.byteLength(content),
  };
}

const name = releaseName(process.arch);
execFileSync(process.execPath, ['scripts/binary.mjs', process.arch, ...process.argv.slice(2)], {
  stdio: 'inherit',
});
rmSync(WORK, { recursive: true, force: true });
mkdirSync(join(LAYOUT, 'blobs/sha256'), { recursive: true });
run('sh', ['scripts/image-root.sh', `release/${name}.tar.gz`, join(WORK, 'root')]);
run('tar', [...TAR, '-cf', join(WORK, 'layer.tar'), '-C', join(WORK, 'root'), '.']);

const files = readFileSync(join(WORK, 'layer.tar'));
const layer = addBlob('layer.v1.tar+gzip', gzipSync(files, { level: gzipLevel }));
const config = addBlob(
  'config.v1+json',
  JSON.stringify({
    ...PLATFORM,
    config: {
      Env: [instruction('ENV')],
      User: instruction('USER'),
      Entrypoint: JSON.parse(instruction('ENTRYPOINT')),
    },
    rootfs: { type: 'layers', diff_ids: [`sha256:${sha256(files)}`] },
  }),
);
const manifest = addBlob(
  'manifest.v1+json',
  JSON.stringify({
    schemaVersion: 2,
    mediaType: 'application/vnd.oci.image.manifest.v1+json',
    config,
    layers: [layer],
  }),
);
const tag = `localhost/etcdkit:${VERSION}`;
const annotations = { 'io.containerd.image.name': tag, 'org.opencontainers.image.ref.name': tag };
const pathOf = ({ digest }) => `blobs/${digest.replace(':', '/')}`;
const documents = {
  'oci-layout': { imageLayoutVersion: '1.0.0' },
  'index.json': { schemaVersion: 2, manifests: [{ ...manifest, platform: PLATFORM, annotations }] },
  // `docker load` reads this file instead of the index.
  'manifest.json': [{ Config: pathOf(config), RepoTags: [tag], Layers: [pathOf(layer)] }],
};
for (const [file, content] of Object.entries(documents))
  writeFileSync(join(LAYOUT, file), JSON.stringify(content));

const archive = `release/${name}.oci.tar`;
run('tar', [...TAR, '-cf', archive, '-C', LAYOUT, 'blobs', ...Object.keys(documents)]);
rmSync(WORK, { recursive: true });
writeSums();
say(`${archive}: ${Math.round(statSync(archive).size / 1e6)} MB`);
