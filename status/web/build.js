// Builds dist from src. dist is committed, so that Go programs need no Node.
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { interpolateCividis } from 'd3-scale-chromatic';
import { build } from 'esbuild';

const colours = Array.from({ length: 241 }, (_, i) => interpolateCividis(i / 240).match(/\d+/g).map(Number));

rmSync('dist', { recursive: true, force: true });
const { metafile } = await build({
  entryPoints: ['src/page.jsx', 'src/page.css', 'src/index.html', 'src/icon.svg'],
  loader: { '.html': 'copy', '.svg': 'copy' },
  outdir: 'dist',
  bundle: true,
  minify: true,
  metafile: true,
  target: 'es2022',
  jsx: 'automatic',
  jsxImportSource: 'preact',
  define: { CIVIDIS: JSON.stringify(colours) },
  banner: { js: '/* Third-party notices: licenses.txt */' },
});

// The notices of all packages in the bundle, and of the package that gave the colours.
const bundled = Object.keys(metafile.inputs).flatMap((path) => path.match(/(?<=^node_modules\/)(?:@[^/]+\/)?[^/]+/) ?? []);
const notice = (name) => `${name}\n\n${readFileSync(`node_modules/${name}/LICENSE`, 'utf8')}`;
writeFileSync('dist/licenses.txt', [...new Set(bundled), 'd3-scale-chromatic'].map(notice).join('\n----\n\n'));
