// The packages with native code. They cannot be part of a bundle, and etcdkit works without them.

/** The native files that the npm package carries of each. Those in `build` fit only the host that compiled them. */
export const ADDONS = {
  'classic-level': [
    'prebuilds/darwin-x64+arm64',
    'prebuilds/linux-arm',
    'prebuilds/linux-arm64',
    'prebuilds/linux-x64',
    'build/Release/classic_level.node',
  ],
  'zlib-sync': ['build/Release/zlib_sync.node'],
};
