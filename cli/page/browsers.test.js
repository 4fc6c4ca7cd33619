import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findTooNew } from './browsers.js'

const tooNew = [
  ['a.js', "h('div', { class: 'menu', popover: 'auto' })", 'popover'],
  ['a.js', "menu.popover = 'auto'", 'popover'],
  ['a.js', 'menu.hidePopover()', 'hidePopover'],
  ['a.js', "menu.addEventListener('beforetoggle', draw)", 'beforetoggle'],
  ['a.js', 'URL.canParse(address)', 'URL.canParse'],
  ['a.js', 'AbortSignal.any(signals)', 'AbortSignal.any'],
  ['a.js', 'const end = /a(?<!b)/', '(?<!'],
  ['a.js', 'const form = String.raw`(?<=b)a`', '(?<='],
  ['a.js', "list.querySelector('li:has(a)')", ':has('],
  ['a.js', "toggle.ariaExpanded = 'true'", 'ariaExpanded'],
  ['a.js', "new CompressionStream('gzip')", 'CompressionStream'],
  ['a.css', 'li:has(> a) { margin: 0 }', 'has'],
  ['a.css', 'p { max-height: 1lh }', 'lh'],
  ['a.css', 'p { color: light-dark(red, blue) }', 'light-dark'],
  ['a.css', 'ul { grid-template-rows: 1fr; scrollbar-width: none }', 'scrollbar-width'],
  ['a.css', 'p { & a { margin: 0 } }', '& '],
  ['a.css', '@starting-style { p { opacity: 0 } }', 'starting-style'],
  ['a.html', '<div id="menu" popover>', 'popover'],
]

for (const [file, text, name] of tooNew) {
  test(text, () => assert.deepEqual(findTooNew(file, '\n' + text), [{ line: 2, name }]))
}

test('what the oldest browsers run', () => {
  assert.deepEqual(findTooNew('a.js', "menu.showPopover?.(); structuredClone(rows.at(-1)) // not URL.canParse"), [])
  assert.deepEqual(findTooNew('a.css', '@supports selector(:has(a)) { li:has(a) { inset: 0 } }\n:is(p, li) { height: 100dvh }'), [])
})

test('a block of @supports ends', () => {
  const sheet = '@supports selector(:has(a)) {\n  li:has(a) { inset: 0 }\n}\np:has(a) { inset: 0 }'
  assert.deepEqual(findTooNew('a.css', sheet), [{ line: 4, name: 'has' }])
})
