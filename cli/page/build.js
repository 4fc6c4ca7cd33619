// Builds dist/index.html: one file that contains the whole page. The result depends only on
// the sources and on the versions in package-lock.json.
//
//   npm ci --ignore-scripts && node build.js [FILE]
//
// The Content-Security-Policy allows exactly this script and this style, by their hashes,
// and no requests. It does not apply to WebRTC, which is the page's only connection.
import { build, transform } from 'esbuild'
import { createHash } from 'node:crypto'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { brotliCompressSync, gzipSync } from 'node:zlib'
import sections from './src/ui/sections.js'

const here = dirname(fileURLToPath(import.meta.url))
const languages = Object.keys(sections)
const limit = 52_000 + 2500 * languages.length
const target = process.argv[2] ?? here + '/dist/index.html'
const hash = text => `'sha256-${createHash('sha256').update(text).digest('base64')}'`
const read = name => readFile(`${here}/${name}`, 'utf8')

// Matches an error whose argument has only texts and values, and calls no function.
const errorWithText = /new (\w*Error)\((?:(['"`])(?:(?!\2)[^\\\n]|\\.)*\2|[\w\s.+])+\)/g

// Leaves out the texts of errors in libraries. They are for programmers, and take 2 KB.
const terse = {
  name: 'terse',
  setup: ({ onLoad }) => onLoad({ filter: /@noble.*\.js$/ }, async ({ path }) => {
    const source = await readFile(path, 'utf8')
    return { contents: source.replace(errorWithText, 'new $1()') }
  })
}

const texts = {
  name: 'texts',
  setup: ({ onLoad }) => onLoad({ filter: /ui.sections\.js$/ }, () => ({ contents: 'export default ' + JSON.stringify(sections) }))
}

const bundle = await build({
  plugins: [terse, texts],
  entryPoints: [here + '/src/ui/main.js'],
  absWorkingDir: here,
  bundle: true,
  minify: true,
  write: false,
  format: 'esm',
  target: ['chrome100', 'firefox100', 'safari15.4'],
  legalComments: 'none',
  charset: 'utf8',
  logLevel: 'warning'
})
const script = bundle.outputFiles[0].text.trim().replace(/<(?=\/script|!--)/g, '\\x3c')
const style = (await transform(await read('src/ui/style.css') + await read('../web/files/folderview.css'), { loader: 'css', minify: true, charset: 'utf8' })).code.trim()
const icon = 'data:image/svg+xml,' + (await read('static/icon.svg')).trim().replaceAll('"', "'").replaceAll('#', '%23')

const policy = [
  "default-src 'none'",
  `script-src ${hash(script)}`,
  `style-src ${hash(style)}`,
  "img-src 'self' data: blob:",
  'media-src blob:',
  "manifest-src 'self'",
  "worker-src 'self'",
  "base-uri 'none'",
  "form-action 'none'"
].join('; ')

const parts = { policy, icon, style, script }
const page = (await read('index.html')).replace(/<!--[^]*?-->\n?/g, '').replace(/\{\{(\w+)\}\}/g, (_, name) => parts[name])
await mkdir(dirname(target), { recursive: true })
await writeFile(target, page)
const compressed = brotliCompressSync(page).length
console.log('index.html: %d bytes, %d with gzip, %d with brotli', Buffer.byteLength(page), gzipSync(page, { level: 9 }).length, compressed)
if (compressed > limit) {
  console.error('build.js: the page must have at most %d bytes with brotli in %d languages, so that it loads quickly on a slow line', limit, languages.length)
  process.exitCode = 1
}
